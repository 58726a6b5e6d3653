package statestore

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/lsm"
	"github.com/weirstream/weir/statestore/internal/snapfile"
	"github.com/weirstream/weir/statestore/internal/storedir"
)

// This file exports what the stores of one process share, such as downloads and caches, and the
// functions for the directory of a store. The internal packages implement them.

// ForeignError means that Options.Dir has files that are not known to be Weir's. Open deletes
// nothing in that case. Its field Dir is the directory.
type ForeignError = storedir.ForeignError

// IsFolder reports whether dir is or was the directory of a store.
func IsFolder(dir string) bool { return storedir.IsStore(dir) }

// RemoveFolder removes the directory of a store that is not open. If it is interrupted, the
// directory is still recognized as that of a store.
func RemoveFolder(dir string) error { return storedir.Remove(dir) }

// Pool is a Fetcher for stores that are opened together on one disk. It downloads a file once
// however many stores need it, and not at all if any store has a local copy. Its method
// Prefetch starts the downloads of all stores. Any goroutine may call its methods.
type Pool = storedir.Pool

// NewPool creates a pool in dir, an empty directory on the disk of the stores. Call it before any
// store is opened. needed has the handles that will be restored. stores lists the directories of
// the new and of former stores, in which the pool looks for local copies of their files. The caller
// removes dir when all stores are open.
func NewPool(dir string, stores []string, needed []record.StateHandle, fetch Fetcher) *Pool {
	return storedir.NewPool(dir, stores, needed, fetch)
}

// FileCache holds checkpoint files that a later restore may need. Its method Keep selects the
// files, Load downloads one, and Before returns the Fetcher for the restore.
type FileCache = storedir.Cache

// NewFileCache returns a cache in dir, an empty directory on the disk of the stores.
func NewFileCache(dir string) *FileCache { return storedir.NewCache(dir) }

// Compression limits the bytes of deltas that the stores of one process compress, and so the CPU
// that this takes. Any goroutine may use it.
type Compression = snapfile.Allowance

// NewCompression returns the limit for a process that keeps the given number of cores busy.
func NewCompression(cores int) *Compression { return snapfile.NewAllowance(cores) }

// MaxOpenFiles is about how many files one store holds open at most, however many databases it has.
const MaxOpenFiles = lsm.MaxOpenFiles

// Shared is what the Pebble stores of one process share: the block cache, the open files and the
// compaction slots. The busiest store gets the largest part. Any goroutine may use it. Its method
// Close releases the memory once the last store that uses it is closed.
type Shared = lsm.Shared

// NewShared returns a block cache of blockBytes in total, and room for the open files of the given
// number of stores (MaxOpenFiles).
func NewShared(blockBytes int64, stores int) *Shared { return lsm.NewShared(blockBytes, stores) }
