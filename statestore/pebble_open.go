package statestore

import (
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// openFiles bounds how many files are open for look-ups, over all databases that share it. One that was not read lately makes room for the next.
type openFiles struct {
	mu struct {
		sync.Mutex
		// slots are as many as there may be files, and more than there are readers. Each open file has one; that of a file which was closed is free.
		slots []*lazyFile
		hand  int
	}
}

func newOpenFiles(most int) *openFiles {
	o := new(openFiles)
	o.mu.slots = make([]*lazyFile, most)
	return o
}

// admit finds a slot for a file that is about to be opened.
func (o *openFiles) admit(f *lazyFile) {
	if before := o.replace(f); before != nil {
		_ = before.Close() // nothing was written to it
	}
}

// replace returns what is to be closed for it.
func (o *openFiles) replace(f *lazyFile) vfs.File {
	o.mu.Lock()
	defer o.mu.Unlock()
	for {
		o.mu.hand = (o.mu.hand + 1) % len(o.mu.slots)
		slot := &o.mu.slots[o.mu.hand]
		if *slot == nil {
			*slot = f
			return nil
		}
		if before, free := (*slot).giveWay(); free {
			*slot = f
			return before
		}
	}
}

// lazyFile is opened when it is read, and closed when others need the room.
type lazyFile struct {
	fs   vfs.FS
	path string
	open *openFiles
	// mu is held for reading while the file is read, so that nobody closes it.
	mu     sync.RWMutex
	file   vfs.File    // nil while it is closed
	lately atomic.Bool // it was read lately
}

// giveWay gives up the open file, if there is one, unless it is read just now or was since the last call. It never waits: whoever asks has locked a file
// of its own.
func (f *lazyFile) giveWay() (open vfs.File, free bool) {
	if f.lately.Swap(false) || !f.mu.TryLock() {
		return nil, false
	}
	defer f.mu.Unlock()
	open, f.file = f.file, nil
	return open, true
}

// ReadAt implements io.ReaderAt.
func (f *lazyFile) ReadAt(b []byte, at int64) (int, error) {
	if !f.lately.Load() { // a write would take the memory from the other processors each time
		f.lately.Store(true)
	}
	f.mu.RLock()
	if f.file != nil {
		defer f.mu.RUnlock()
		return f.file.ReadAt(b, at)
	}
	f.mu.RUnlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file == nil {
		f.open.admit(f)
		file, err := f.fs.Open(f.path, vfs.RandomReadsOption)
		if err != nil {
			return 0, err
		}
		withoutTimes(file)
		f.file = file
	}
	return f.file.ReadAt(b, at)
}

// Close implements io.Closer.
func (f *lazyFile) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file == nil {
		return nil
	}
	err := f.file.Close()
	f.file = nil
	return err
}
