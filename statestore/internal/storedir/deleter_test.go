package storedir

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestStartsThatEndAtOnceLeaveOneTrash gives the background deletion no time, as a crash loop may.
func TestStartsThatEndAtOnceLeaveOneTrash(t *testing.T) {
	dir := t.TempDir()
	for start := range 5 {
		var deleter Deleter
		deleter.Stop()
		if err := Claim(dir, vfs.Default, &deleter); err != nil {
			t.Fatal(err)
		}
		deleter.Stop()
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint("state-", start)), nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}

	left, err := filepath.Glob(filepath.Join(dir, trashPrefix+"*", "*"))
	if err != nil || len(left) != 1 || filepath.Base(left[0]) != "state-3" {
		t.Errorf("the trash has %v, want only the file of the previous start; error: %v", left, err)
	}
}
