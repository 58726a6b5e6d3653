package storedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/record"
)

// A local copy is a directory with the files of a checkpoint: a base, which is a copy of the whole
// database, and the deltas that follow it. It is kept until a checkpoint with a newer base is
// committed. A restart on the same disk links these files instead of downloading them. A crash may
// have damaged them: digestList explains which ones are trusted.

// LocalCopy returns the directory of the local copy that begins at checkpoint n. Deltas before the
// first base are in that of checkpoint 0.
func LocalCopy(dir string, n record.CheckpointID) string {
	return filepath.Join(dir, fmt.Sprintf("chk-%08d", n))
}

// copyOf parses the name of an entry in a store's directory. If the entry is a local copy, ok is
// true and n is the checkpoint at which the copy begins.
func copyOf(name string) (n record.CheckpointID, ok bool) {
	_, err := fmt.Sscanf(name, "chk-%d", &n)
	return n, err == nil
}

// copies returns the checkpoints at which the local copies in dir begin.
func copies(dir string) ([]record.CheckpointID, error) {
	entries, err := os.ReadDir(dir)
	var list []record.CheckpointID
	for _, e := range entries {
		if n, ok := copyOf(e.Name()); ok {
			list = append(list, n)
		}
	}
	return list, err
}

// CopiesOf returns the paths of a file in the local copies of dir, the newest first.
func CopiesOf(dir, file string) (paths []string) {
	all, _ := copies(dir) // an unreadable directory has none
	for _, n := range slices.Backward(all) {
		path := filepath.Join(LocalCopy(dir, n), file)
		if _, err := os.Stat(path); err == nil {
			paths = append(paths, path)
		}
	}
	return paths
}

// DropCopies removes the local copies that checkpoint n does not build on: all before the last one
// that begins at or before n.
func DropCopies(dir string, n record.CheckpointID) error {
	all, err := copies(dir)
	if err != nil {
		return err
	}
	base := record.CheckpointID(0)
	for _, c := range all {
		if c <= n {
			base = max(base, c)
		}
	}
	return removeCopies(dir, slices.DeleteFunc(all, func(c record.CheckpointID) bool { return c >= base }))
}

// DiscardCopies schedules the local copies that earlier processes left in dir for deletion. dir may
// be empty, because a store in memory needs no directory.
func (s *Deleter) DiscardCopies(dir string) error {
	if dir == "" {
		return nil
	}
	all, err := copies(dir)
	for _, n := range all {
		err = errors.Join(err, s.discard(dir, filepath.Base(LocalCopy(dir, n))))
	}
	return err
}

func removeCopies(dir string, list []record.CheckpointID) error {
	for _, n := range list {
		if err := os.RemoveAll(LocalCopy(dir, n)); err != nil {
			return err
		}
	}
	return nil
}
