package storedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
)

// trashPrefix begins the names of directories for what is no longer needed. Removing some GB takes
// a file system seconds, for which nobody waits at a start: old files are moved there, and removed
// while the store works.
const trashPrefix = "gone-"

// Deleter removes the obsolete files of a store's directory in the background. The zero value is
// ready for use.
type Deleter struct {
	trash   string // of what was moved away at this start; empty where there was nothing
	stopped atomic.Bool
	running sync.WaitGroup
}

// discard moves an entry of the store's directory away. What an earlier start has moved away goes
// at once: where no start comes to its end, each would leave as much as the state has.
func (s *Deleter) discard(dir, name string) error {
	if strings.HasPrefix(name, trashPrefix) {
		s.deleteInBackground(filepath.Join(dir, name))
		return nil
	}
	if s.trash == "" {
		folder, err := os.MkdirTemp(dir, trashPrefix)
		if err != nil {
			return err
		}
		s.trash = folder
	}
	err := os.Rename(filepath.Join(dir, name), filepath.Join(s.trash, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Start begins to remove the files that were scheduled for deletion.
func (s *Deleter) Start() {
	if s.trash != "" {
		s.deleteInBackground(s.trash)
	}
}

func (s *Deleter) deleteInBackground(folder string) { s.running.Go(func() { s.remove(folder) }) }

// remove is os.RemoveAll that can be stopped. What stays behind goes at the next start.
func (s *Deleter) remove(folder string) {
	entries, _ := os.ReadDir(folder)
	for _, e := range entries {
		if s.stopped.Load() {
			return
		}
		at := filepath.Join(folder, e.Name())
		if e.IsDir() {
			s.remove(at)
		} else {
			_ = os.Remove(at)
		}
	}
	_ = os.Remove(folder)
}

// Stop interrupts the deletion and waits for its goroutines.
func (s *Deleter) Stop() {
	s.stopped.Store(true)
	s.running.Wait()
}
