package diskio

import (
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// FileCache limits the number of files that are open for lookups, across all databases that share
// it. It evicts with the clock algorithm.
type FileCache struct {
	mu struct {
		sync.Mutex
		// slots has one element for each file that may be open. Each open file holds a slot, and
		// the slot of a closed file is free. There must be more slots than concurrent readers,
		// because replace searches until it finds a file that nobody is reading.
		slots []*LazyFile
		hand  int // the slot that replace has examined last
	}
}

// NewFileCache returns a cache that keeps at most the given number of files open.
func NewFileCache(most int) *FileCache {
	o := new(FileCache)
	o.mu.slots = make([]*LazyFile, most)
	return o
}

// admit finds a slot for a file that is about to be opened.
func (o *FileCache) admit(f *LazyFile) {
	if before := o.replace(f); before != nil {
		_ = before.Close() // nothing was written to it
	}
}

// replace gives f a slot. It returns the evicted file, which the caller must close, or nil.
func (o *FileCache) replace(f *LazyFile) vfs.File {
	o.mu.Lock()
	defer o.mu.Unlock()
	for {
		o.mu.hand = (o.mu.hand + 1) % len(o.mu.slots)
		slot := &o.mu.slots[o.mu.hand]
		if *slot == nil {
			*slot = f
			return nil
		}
		if before, free := (*slot).tryEvict(); free {
			*slot = f
			return before
		}
	}
}

// LazyFile is a read-only file that is opened on demand and closed when its FileCache needs the
// slot. Any goroutine may read it.
type LazyFile struct {
	fs   vfs.FS
	path string
	open *FileCache
	// mu is held for reading while the file is read, so that nobody closes it.
	mu     sync.RWMutex
	file   vfs.File    // nil while it is closed
	recent atomic.Bool // read since the last tryEvict
}

// tryEvict detaches and returns the open file, if there is one. free is false if f is being read,
// or was read since the last call. It never waits for f's lock: the caller holds the cache's lock,
// and a reader that is opening f holds f's lock and waits for the cache's, so the two would
// deadlock.
func (f *LazyFile) tryEvict() (open vfs.File, free bool) {
	if f.recent.Swap(false) || !f.mu.TryLock() {
		return nil, false
	}
	defer f.mu.Unlock()
	open, f.file = f.file, nil
	return open, true
}

// ReadAt implements io.ReaderAt. It opens the file if that is closed, which may close another file
// of the cache.
func (f *LazyFile) ReadAt(b []byte, at int64) (int, error) {
	if !f.recent.Load() { // a store on every read would invalidate the cache line on other CPUs
		f.recent.Store(true)
	}
	f.mu.RLock()
	if f.file != nil {
		defer f.mu.RUnlock()
		return f.file.ReadAt(b, at)
	}
	f.mu.RUnlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file == nil { // another reader may have opened it between the two locks
		f.open.admit(f)
		file, err := f.fs.Open(f.path, vfs.RandomReadsOption)
		if err != nil {
			return 0, err
		}
		disableAtime(file)
		f.file = file
	}
	return f.file.ReadAt(b, at)
}

// Close implements io.Closer.
func (f *LazyFile) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file == nil {
		return nil
	}
	err := f.file.Close()
	f.file = nil
	return err
}

// File returns the file at path, without opening it.
func (o *FileCache) File(fs vfs.FS, path string) *LazyFile {
	return &LazyFile{fs: fs, path: path, open: o}
}
