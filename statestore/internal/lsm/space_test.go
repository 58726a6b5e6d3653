package lsm

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The path decides whether the log and the status blame state.dir or the checkpoint store.
func TestTheCheckOfARemovedDirectoryNamesIt(t *testing.T) {
	var s Set
	s.config.FS = vfs.Default
	s.config.Dir = filepath.Join(t.TempDir(), "removed")

	err := s.CheckSpace()
	if at, ok := errors.AsType[*fs.PathError](err); !ok || at.Path != s.config.Dir {
		t.Errorf("got %v", err)
	}
}
