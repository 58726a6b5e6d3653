package diskio

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/internal/base/durable"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// ErrSync means that an fsync failed. The kernel may have dropped the dirty pages, and a second
// fsync would report success.
var ErrSync = fmt.Errorf("%w: local state files may be incomplete, so the process must restart", durable.ErrSync)

// GuardedFS is a file system that reports failed fsyncs. Use it by pointer, because Pebble compares
// vfs.FS values with ==, which panics for a struct with a func field.
type GuardedFS struct {
	vfs.FS
	// Fail receives an error that wraps ErrSync. Any goroutine may call it.
	Fail func(error)
	// Opening, while true, turns fsync off: files written while a store opens are discarded after
	// a crash. It may be nil.
	Opening *atomic.Bool
	// Closing, once true, makes writes to SSTables and to Weir's blob files fail, so that closing
	// the database need not wait for them. Weir's blob files hold large values outside of Pebble;
	// see layout.BlobSuffix. It may be nil.
	Closing *atomic.Bool
}

func isSet(flag *atomic.Bool) bool { return flag != nil && flag.Load() }

func (g *GuardedFS) guard(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return guardedFile{File: f, fail: g.Fail, opening: g.Opening}, nil
}

// Create implements vfs.FS. Beyond reporting failed fsyncs, it buffers the writes to an SSTable or
// to one of Weir's blob files, and makes them fail once Closing is true.
func (g *GuardedFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := g.FS.Create(name, c)
	ext := filepath.Ext(name)
	table := ext == ".sst" || ext == layout.IngestedSuffix || ext == layout.BlobSuffix
	// Early writeback only shortens the fsync, and there is none while the store opens.
	if err == nil && !isSet(g.Opening) {
		f = &eager{File: f}
	}
	if err == nil && table && g.Closing != nil {
		f = abortable{f, g.Closing}
	}
	f, err = g.guard(f, err)
	if err == nil && table {
		f = newBuffered(f) // outside the guard, so that a failed flush does not count as a failed fsync
	}
	return f, err
}

// OpenReadWrite implements vfs.FS.
func (g *GuardedFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return g.guard(g.FS.OpenReadWrite(name, c, o...))
}

// ReuseForWrite implements vfs.FS.
func (g *GuardedFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return g.guard(g.FS.ReuseForWrite(from, to, c))
}

// OpenDir implements vfs.FS.
func (g *GuardedFS) OpenDir(name string) (vfs.File, error) {
	f, err := g.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return guardedFile{File: f, fail: g.Fail, opening: g.Opening, dir: true}, nil
}

// guardedFile reports a failed fsync to fail, and skips fsyncs while opening is true. dir is true
// for a directory.
type guardedFile struct {
	vfs.File
	fail    func(error)
	opening *atomic.Bool
	dir     bool
}

// sync runs call, which syncs the file, unless the store is still opening.
func (f guardedFile) sync(call func() error) error {
	if f.opening != nil && f.opening.Load() {
		return nil
	}
	return f.check(call())
}

// check marks the store as failed when an fsync fails: the kernel may have dropped the pages, and
// the next fsync would succeed. If the fsync of a file fails because the disk is full, check only
// returns the error: that file is discarded, and a retry writes a new one. A directory gets no such
// exception. Pebble panics if it cannot sync one, and package lsm recovers from that panic only if
// the failure was reported.
func (f guardedFile) check(err error) error {
	if full := vfs.IsNoSpaceError(err) || errors.Is(err, syscall.EDQUOT); err != nil && (f.dir || !full) {
		err = fmt.Errorf("%w: %w", ErrSync, err)
		f.fail(err)
	}
	return err
}

func (f guardedFile) Sync() error { return f.sync(f.File.Sync) }

func (f guardedFile) SyncData() error { return f.sync(f.File.SyncData) }

func (f guardedFile) SyncTo(length int64) (full bool, err error) {
	err = f.sync(func() (err error) {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, err
}

// errClosing ends a compaction whose result nobody will need.
var errClosing = errors.New("the state database is being closed")

// abortable is an SSTable that a compaction writes. Its writes fail once the database is closing,
// so that Close need not wait for the compaction. Pebble's own blob files must not fail in this
// way: Pebble 2.1.7 panics if it cannot finish one.
type abortable struct {
	vfs.File
	closing *atomic.Bool
}

// Write implements vfs.File.
func (f abortable) Write(b []byte) (int, error) {
	if f.closing.Load() {
		return 0, errClosing
	}
	return f.File.Write(b)
}
