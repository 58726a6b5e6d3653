package cli

import (
	"cmp"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/weirstream/weir/config"
)

func TestDefaultDirsAreExplainedInOneLine(t *testing.T) {
	const systemDir = "/var/lib/weir"
	const state, store = "WEIR__STATE__DIR=", "WEIR__CHECKPOINT__STORE="
	for name, test := range map[string]struct {
		store, path, writable string
		cause                 error
		wantState, wantStore  bool
	}{
		"laptop":            {cause: syscall.EACCES, wantState: true, wantStore: true},
		"store on a volume": {cause: syscall.EROFS, writable: systemDir + "/checkpoints", wantState: true},
		"state on a volume": {cause: syscall.EACCES, writable: systemDir + "/state", wantStore: true},
		"chosen store":      {cause: syscall.EACCES, store: "file:///mnt/store", wantState: true},
		"full disk":         {cause: syscall.ENOSPC},
		"another directory": {cause: syscall.EACCES, path: systemDir + "d"},
	} {
		c, err := config.Parse("defaults", []byte(noPipeline), nil)
		if err != nil {
			t.Fatal(err)
		}
		c.Checkpoint.Store = cmp.Or(test.store, "file://"+config.DefaultStoreDir)
		err = fmt.Errorf("state.dir: %w", &fs.PathError{Op: "mkdir", Path: cmp.Or(test.path, systemDir), Err: test.cause})
		got := explainDefaultDirs(err, c, func(dir string) bool { return dir == test.writable }).Error()
		if strings.Contains(got, state) != test.wantState || strings.Contains(got, store) != test.wantStore ||
			strings.Contains(got, "\n") || !strings.Contains(got, test.cause.Error()) {
			t.Errorf("%s: %s", name, got)
		}
	}
	if !canCreate(t.TempDir()+"/a/b") || canCreate(starterFile(t)+"/a") {
		t.Error("canCreate must accept a new directory, and refuse one below a file")
	}
}
