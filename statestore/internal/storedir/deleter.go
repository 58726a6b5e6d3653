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

// trashPrefix begins the names of directories that hold obsolete files. Deleting a few GB takes
// seconds, which would delay the start. Old files are therefore moved there, and deleted in the
// background.
const trashPrefix = "gone-"

// Deleter removes the obsolete files of a store's directory in the background. The zero value is
// ready for use.
type Deleter struct {
	trash   string // the trash directory of this start, or empty if nothing was discarded
	stopped atomic.Bool
	running sync.WaitGroup
}

// discard moves an entry of the store's directory to the trash, which is deleted only after Start.
// If the entry is itself the trash directory of an earlier start, discard deletes it before it
// returns. A process in a crash loop may end before any background work, and would otherwise leave
// another copy of the state on the disk each time.
func (s *Deleter) discard(dir, name string) error {
	if strings.HasPrefix(name, trashPrefix) {
		_ = os.RemoveAll(filepath.Join(dir, name)) // the next start tries again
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

// Start begins to remove the files in the trash. A store calls it once its restore has succeeded.
func (s *Deleter) Start() {
	if s.trash != "" {
		s.running.Go(func() { s.remove(s.trash) })
	}
}

// remove is like os.RemoveAll, but can be stopped. The next start deletes the remaining files.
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

// Stop interrupts the deletion and waits for its goroutine.
func (s *Deleter) Stop() {
	s.stopped.Store(true)
	s.running.Wait()
}
