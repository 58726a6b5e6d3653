package lsm

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Files reads checkpoint files "in place": directly from the checkpoint store, without downloading
// them to the local disk. The contract is that of statestore.Files.
type Files interface {
	Open(ctx context.Context, blob record.Blob) (io.ReadCloser, error)
	OpenAt(ctx context.Context, blob record.Blob) (File, error)
}

// File is a file for random reads.
type File = interface {
	io.ReaderAt
	io.Closer
}

// inPlace is a file system that lets Pebble read a database in the checkpoint store. Small files
// are copied into memory. SSTables are read in place, so a lookup fetches only the blocks that it
// needs.
type inPlace struct {
	vfs.FS                 // in memory, for the small files
	ctx    context.Context //nolint:containedctx // vfs.FS has no other way to get it
	files  Files
	mu     struct {
		sync.Mutex
		// tables are the files that are read in place, by name: the SSTables and the blob files.
		tables map[string]record.Blob
	}
}

// table returns the SSTable with the given name. It ignores the directory.
func (f *inPlace) table(name string) (record.Blob, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	blob, ok := f.mu.tables[filepath.Base(name)]
	return blob, ok
}

// inPlaceDir is the directory of the database within an inPlace file system.
const inPlaceDir = "/db"

// openInPlace opens the database of a handle for reading, without downloading its SSTables.
func openInPlace(ctx context.Context, base record.StateHandle, o Config, files Files) (*DB, error) {
	f := &inPlace{FS: vfs.NewMem(), ctx: ctx, files: files}
	f.mu.tables = map[string]record.Blob{}
	if err := f.MkdirAll(inPlaceDir, 0o755); err != nil {
		return nil, err
	}
	for i, file := range base.Paths {
		if layout.Immutable(file) {
			f.mu.tables[file] = base.Blobs[i]
		} else if err := f.bring(filepath.Join(inPlaceDir, file), base.Blobs[i]); err != nil {
			return nil, err
		}
	}
	// Fail can ignore errors here, because each call that fails also returns its error.
	o.FS, o.Fail = f, func(error) {}
	db, err := open(inPlaceDir, o, true)
	if err != nil {
		return nil, inPlaceError(err)
	}
	return db, nil
}

// inPlaceError returns an error of Files as it is, and treats any other error as corruption.
func inPlaceError(err error) error {
	var store *storeError
	if errors.As(err, &store) {
		return store.error
	}
	return layout.AsCorrupt(err)
}

// storeError marks an error of Files, so that it is recognized after passing through Pebble.
type storeError struct{ error }

func (e *storeError) Unwrap() error { return e.error }

// bring reads a small file into memory.
func (f *inPlace) bring(path string, blob record.Blob) (err error) {
	from, err := f.files.Open(f.ctx, blob)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	to, err := f.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = io.CopyN(to, from, blob.Size)
	return errors.Join(layout.AsTruncated(err), to.Close())
}

// List implements vfs.FS.
func (f *inPlace) List(dir string) ([]string, error) {
	names, err := f.FS.List(dir)
	if filepath.Clean(dir) == inPlaceDir {
		f.mu.Lock()
		defer f.mu.Unlock()
		names = slices.AppendSeq(names, maps.Keys(f.mu.tables))
	}
	return names, err
}

// Link implements vfs.FS. That is how Pebble ingests an SSTable.
func (f *inPlace) Link(from, to string) error {
	blob, ok := f.table(from)
	if !ok {
		return f.FS.Link(from, to)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.tables[filepath.Base(to)] = blob
	return nil
}

// Remove implements vfs.FS. It deletes nothing from the checkpoint store.
func (f *inPlace) Remove(name string) error {
	if _, ok := f.table(name); !ok {
		return f.FS.Remove(name)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.mu.tables, filepath.Base(name))
	return nil
}

// Stat implements vfs.FS.
func (f *inPlace) Stat(name string) (vfs.FileInfo, error) {
	if blob, ok := f.table(name); ok {
		return tableInfo{blob}, nil
	}
	return f.FS.Stat(name)
}

// Open implements vfs.FS.
func (f *inPlace) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	blob, ok := f.table(name)
	if !ok {
		return f.FS.Open(name, o...)
	}
	file, err := f.files.OpenAt(f.ctx, blob)
	if err != nil {
		return nil, &storeError{err}
	}
	return &tableInPlace{blob: blob, file: file}, nil
}

// tableInPlace is an open SSTable. It implements only the methods of vfs.File that Pebble needs for
// random reads.
type tableInPlace struct {
	vfs.File
	blob record.Blob
	file File
}

func (t *tableInPlace) ReadAt(p []byte, at int64) (int, error) {
	n, err := t.file.ReadAt(p, at)
	if err != nil && !errors.Is(err, io.EOF) {
		err = &storeError{err}
	}
	return n, err
}

func (t *tableInPlace) Close() error                { return t.file.Close() }
func (t *tableInPlace) Stat() (vfs.FileInfo, error) { return tableInfo{t.blob}, nil }
func (t *tableInPlace) Prefetch(int64, int64) error { return nil }
func (t *tableInPlace) Fd() uintptr                 { return vfs.InvalidFd }

// tableInfo is the vfs.FileInfo of a file that is read in place.
type tableInfo struct{ blob record.Blob }

func (i tableInfo) Name() string           { return filepath.Base(i.blob.Name) }
func (i tableInfo) Size() int64            { return i.blob.Size }
func (i tableInfo) Mode() fs.FileMode      { return 0o444 }
func (i tableInfo) ModTime() time.Time     { return time.Time{} }
func (i tableInfo) IsDir() bool            { return false }
func (i tableInfo) Sys() any               { return nil }
func (i tableInfo) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }
