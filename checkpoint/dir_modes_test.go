package checkpoint

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// storedBelow writes a file into a new store in parent, and returns all that this has created.
func storedBelow(t *testing.T, parent string) map[string]fs.FileInfo {
	root := filepath.Join(parent, "store")
	store, err := NewDir(root)
	if err == nil {
		_, err = store.Create(t.Context(), "job/savepoints/first/state", []byte("4000000000000002"))
	}
	created := map[string]fs.FileInfo{}
	if err == nil {
		err = filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
			created[path] = info
			return err
		})
	}
	if err != nil || len(created) < 5 {
		t.Fatal(created, err)
	}
	return created
}

func TestADirIsClosedToOtherUsers(t *testing.T) {
	for path, info := range storedBelow(t, t.TempDir()) {
		if info.Mode().Perm()&0o007 != 0 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
	}
}

// An administrator runs weir rebuild or weir savepoint with sudo, and the job must read the result.
func TestWhatRootStoresBelongsToTheOwnerOfTheDir(t *testing.T) {
	const owner = 65534
	parent := t.TempDir()
	if err := os.Chown(parent, owner, owner); err != nil {
		t.Skip("the test needs root: ", err)
	}
	for path, info := range storedBelow(t, parent) {
		if got := info.Sys().(*syscall.Stat_t); got.Uid != owner || got.Gid != owner {
			t.Errorf("%s belongs to %d:%d", path, got.Uid, got.Gid)
		}
	}
}
