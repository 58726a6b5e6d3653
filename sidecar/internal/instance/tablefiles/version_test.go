package tablefiles

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/topology"
)

func TestAFileIsReadOnlyAfterItHasSettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &topology.FileSource{Path: filepath.Join(t.TempDir(), "f"), Key: []string{"a"}, Settle: 2 * time.Second}
		write := func(text string) {
			if err := os.WriteFile(f.Path, []byte(text), 0o600); err != nil {
				t.Error(err)
			}
		}
		write(`{"a":1}`)
		time.AfterFunc(time.Second, func() { write(`{"a":1} {"a":2}`) })
		if _, _, err := read(t.Context(), f, true); !errors.Is(err, errChanging) {
			t.Fatalf("reading a growing file gave %v", err)
		}
		if v, _, err := read(t.Context(), f, true); err != nil || v.table.Len() != 2 {
			t.Fatalf("got %v, %v", v, err)
		}
	})
}
