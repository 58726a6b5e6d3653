package blob

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// reluctant is a file system that fails to remove one file the first time.
type reluctant struct {
	vfs.FS
	path string
	err  error
}

func (r *reluctant) Remove(path string) error {
	if path == r.path {
		r.path = ""
		return r.err
	}
	return r.FS.Remove(path)
}

// TestBlobFilesAreDroppedInTheEnd, where removing one of them fails at first.
func TestBlobFilesAreDroppedInTheEnd(t *testing.T) {
	dir, broken := t.TempDir(), errors.New("broken")
	for number := range uint64(3) {
		if err := os.WriteFile(filepath.Join(dir, fileName(1+number)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	v, err := Open(&reluctant{vfs.Default, filepath.Join(dir, fileName(2)), broken}, dir, 1, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	files := slices.Collect(maps.Values(v.files))
	if err := v.drop(files); !errors.Is(err, broken) {
		t.Fatalf("the first try ends with %v", err)
	}
	if err := v.drop(files); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%d files are left, %v", len(left), err)
	}
}
