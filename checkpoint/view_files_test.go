package checkpoint_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
)

func TestViewFilesAreRemovedAfterAWeekAndWithTheJob(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, c := t.Context(), newCatalog(t, newDir(t, t.TempDir()))
	j := newJob(c, 1, t.TempDir())
	_, err := j.checkpoint(1)
	check(err)
	path := filepath.Join(t.TempDir(), "rows")
	check(os.WriteFile(path, []byte("rows"), 0o600))
	for label, days := range map[string]int{"old": 8, "recent": 6} {
		check(c.CreateViewFile(ctx, checkpoint.ViewFile{Created: time.Now().AddDate(0, 0, -days), Label: label}, path))
	}

	collect(t, c, checkpoint.Retention{Keep: 1, Committed: 1, Run: j.run}, checkpoint.Collected{})
	if left, err := c.ViewFiles(ctx); len(left) != 1 || left[0].Label != "recent" {
		t.Fatalf("a collection leaves %v, %v", left, err)
	}

	files, err := c.Files(ctx)
	check(err)
	check(c.RemoveFiles(ctx, files.Own))
	if left, err := c.ViewFiles(ctx); len(left) > 0 || err != nil {
		t.Errorf("a retirement leaves %v, %v", left, err)
	}
}
