package blob

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// SeparateFrom is the size from which a value goes into a blob file. A smaller value stays in
// Pebble, because copying it in compactions is cheaper than a second read at each lookup.
const SeparateFrom = 256

// FilesPerSSTable limits the number of blob files. A database may have this many for each SSTable
// that its SSTableLimit allows. If it has more, garbage collection combines the smallest ones.
const FilesPerSSTable = 3

// Files is the blob files of one database, and their index.
type Files struct {
	fs   vfs.FS
	dir  string
	open *diskio.FileCache
	// damaged is called for a file that does not read back as it was written.
	damaged func(path string, details error)
	index   *index
	// Readers must be held for reading from a lookup in the database or the index until the values
	// that it refers to are read. It keeps those files and the index from being dropped. It guards
	// epoch, files and handles.
	Readers sync.RWMutex
	// epoch counts the calls of ClearIndex. Restore uses it to reject locations that were read
	// before the index was last cleared, because those may be stale.
	epoch int
	files map[uint64]*File
	// handles has the files by their handle, the small number under which the index knows them.
	// Handle 0 is unused.
	handles   [1 << fileBits]*File
	last      uint64 // the highest file number so far
	estimates int    // the number of estimates so far
	// collected are the files whose live values the current SSTable rewrites.
	collected []*File
}

// File is one blob file.
type File struct {
	*diskio.LazyFile
	number    uint64 // in the file name and in a Reference
	handle    int    // the index in Files.handles, or 0 if none was free
	size      int64
	live      float64 // the live share at the last estimate
	estimated int     // the value of Files.estimates at that time; 0 before the first estimate
}

// Indexable reports whether the index can refer to the file. The number of such files is limited.
func (f *File) Indexable() bool { return f.handle > 0 }

// Open finds the blob files in the directory of a database. groups is the number of key groups of
// the job. damaged is called, from any goroutine, for a file that is corrupt.
func Open(files vfs.FS, dir string, groups int, open *diskio.FileCache, damaged func(string, error)) (*Files, error) {
	v := &Files{fs: files, dir: dir, open: open, damaged: damaged, index: newIndex(groups), files: map[uint64]*File{}}
	names, err := files.List(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, name := range names {
		number, err := strconv.ParseUint(strings.TrimSuffix(name, layout.BlobSuffix), 10, 64)
		if err != nil || !layout.IsBlob(name) {
			continue
		}
		v.last = max(v.last, number)
		if _, err := v.add(number); err != nil {
			return nil, err
		}
	}
	return v, nil
}

func fileName(number uint64) string { return fmt.Sprintf("%08d%s", number, layout.BlobSuffix) }

func (v *Files) path(number uint64) string { return v.fs.PathJoin(v.dir, fileName(number)) }

// add registers a complete file, and gives it the first free handle, if there is one. The file
// counts as fully live until its first estimate.
func (v *Files) add(number uint64) (*File, error) {
	info, err := v.fs.Stat(v.path(number))
	if err != nil {
		return nil, err
	}
	v.Readers.Lock()
	defer v.Readers.Unlock()
	f := &File{LazyFile: v.open.File(v.fs, v.path(number)), number: number, size: info.Size(), live: 1}
	v.files[number] = f
	// The highest handle stays unused: a location with all bits set marks a deleted key.
	for i := 1; i < len(v.handles)-1 && f.handle == 0; i++ {
		if v.handles[i] == nil {
			v.handles[i], f.handle = f, i
		}
	}
	return f, nil
}

// ClearIndex empties the index. The database must have ingested all pending SSTables, because until
// then only the index can find their keys. A lookup that began before the ingestion does not see
// those SSTables and still needs the index, so ClearIndex waits for running lookups.
func (v *Files) ClearIndex() {
	v.Readers.Lock()
	defer v.Readers.Unlock()
	v.index.clear()
	v.epoch++
}

// drop deletes files that nothing refers to any more. After an error it may be called again.
func (v *Files) drop(files []*File) error {
	v.Readers.Lock()
	defer v.Readers.Unlock()
	var err error
	for _, f := range files {
		delete(v.files, f.number)
		if f.handle > 0 {
			v.handles[f.handle] = nil
		}
		err = errors.Join(err, f.Close())
		if failed := v.fs.Remove(v.path(f.number)); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// Close closes the files.
func (v *Files) Close() error {
	v.Readers.Lock()
	defer v.Readers.Unlock()
	var err error
	for _, f := range v.files {
		err = errors.Join(err, f.Close())
	}
	return err
}

// Names returns the names of the files.
func (v *Files) Names() []string {
	v.Readers.RLock()
	defer v.Readers.RUnlock()
	names := make([]string, 0, len(v.files))
	for number := range v.files {
		names = append(names, fileName(number))
	}
	return names
}

// LinkTo hard-links the files that dir does not have yet.
func (v *Files) LinkTo(dir string) error {
	for _, name := range v.Names() {
		if err := v.fs.Link(v.fs.PathJoin(v.dir, name), v.fs.PathJoin(dir, name)); err != nil &&
			!errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// Last returns the highest file number so far.
func (v *Files) Last() uint64 { return v.last }

// Rollback undoes a failed write. last is the result of Last from before that write. Rollback
// deletes the files with a higher number, and their hard links in the directory linked.
func (v *Files) Rollback(last uint64, linked string) error {
	written := v.sorted(func(_, _ *File) int { return 0 })
	written = slices.DeleteFunc(written, func(f *File) bool { return f.number <= last })
	var err error
	for _, f := range written {
		err = errors.Join(err, diskio.Remove(filepath.Join(linked, fileName(f.number))))
	}
	return errors.Join(err, v.drop(written))
}
