package statestore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/lsm"
	"github.com/weirstream/weir/statestore/internal/memtable"
	"github.com/weirstream/weir/statestore/internal/storedir"
)

// The errors of Err and Persist can be tested against these with errors.Is.
var (
	// ErrSync means that fsync failed. A later fsync may succeed although the data is lost.
	ErrSync = diskio.ErrSync
	// ErrBroken means that the underlying database has failed.
	ErrBroken = lsm.ErrBroken
	// ErrNoSpace means that the state's disk is nearly full. A retry succeeds once space is freed.
	ErrNoSpace = lsm.ErrNoSpace
	// ErrFormat means that the state was written in a format that this version does not know.
	ErrFormat = layout.ErrFormat
	// ErrCorrupt means that stored state fails a checksum or is malformed.
	ErrCorrupt = layout.ErrCorrupt
)

// Uploader puts files into the checkpoint store.
type Uploader interface {
	// Upload stores the file at path durably under name, which is relative to the state of the job. The file never changes
	// afterwards, so an implementation may link instead of copying. Storing the same content again is no error; other
	// content under a name that is taken is one.
	Upload(ctx context.Context, name, path string) (record.Blob, error)
}

// Fetcher brings files back from the checkpoint store.
type Fetcher interface {
	// Download puts the blob at path after checking size and digest. The file may share its storage with the store, and is
	// never written to.
	Download(ctx context.Context, blob record.Blob, path string) error
	// Link does the same without reading the blob, if it lies on the file system of path, and
	// reports whether it did. Only its size is checked.
	Link(ctx context.Context, blob record.Blob, path string) (bool, error)
}

// Store is the keyed state of one operator in one subtask. Its methods belong to the goroutine of
// the subtask, except where they say otherwise; Snapshots are handed to one background goroutine.
type Store struct {
	options Options
	cache   *memtable.Cache
	backend backend
	deleter storedir.Deleter      // removes the files of earlier processes in the background
	failure atomic.Pointer[error] // the result of Err
	figures figures

	// queue enforces that snapshots are persisted one at a time and in order.
	queue struct {
		sync.Mutex
		pending []*Snapshot // in the order of freezing: not persisted yet
		busy    bool        // a Persist is running
	}
}

// Open opens a store and restores the key groups for which owned is true, or all if owned is nil.
// restore holds the state handles of one checkpoint, written with any parallelism and any backend.
// Handles of other operators are ignored, and without handles the store is empty.
//
// Existing files in the directory are deleted, because only a checkpoint is known to be consistent.
// The restore reuses a local file only if it is known to be a file of that checkpoint. If the state
// then turns out corrupt, Open tries once more and verifies the digest of every file.
func Open(ctx context.Context, o Options, restore []record.StateHandle, fetch Fetcher,
	owned func(record.KeyGroup) bool) (*Store, error) {
	if err := o.Validate(); err != nil {
		return nil, fmt.Errorf("%s: %w", o, err)
	}
	if owned == nil {
		owned = func(record.KeyGroup) bool { return true }
	}
	o = o.withDefaults()
	// A directory is suspect if a corrupt file was found in it earlier.
	verifyAll := storedir.IsSuspect(o.Dir)
	s, err := openStore(ctx, o, restore, fetch, owned, verifyAll)
	if errors.Is(err, storedir.ErrUnverified) {
		o.Log.Warn("state is corrupt in state.dir or in the checkpoint store; retrying the restore and verifying the "+
			"digest of every file", "operator", o.Operator, "subtask", o.Subtask, "error", err)
		return openStore(ctx, o, restore, fetch, owned, true)
	}
	return s, err
}

// openStore is one try of Open. With verifyAll it checks the digest of every restored file. It
// closes the store after an error.
func openStore(
	ctx context.Context, o Options, restore []record.StateHandle, fetch Fetcher, owned func(record.KeyGroup) bool,
	verifyAll bool,
) (*Store, error) {
	s := &Store{options: o}
	s.cache = memtable.New(memtable.Config{
		Name: o.String(), Groups: o.Groups, Owned: owned, CacheBytes: o.CacheBytes, DirtyBytes: o.DirtyBytes, Log: o.logger(),
	})
	if err := s.open(ctx, restore, fetch, owned, verifyAll); err != nil {
		err = fmt.Errorf("%s: %w", o, err)
		return nil, errors.Join(err, s.Close())
	}
	s.figures.cacheBytes.Store(o.CacheBytes)
	o.Budget.join(s)
	return s, nil
}

// Table is one table of the operator's state: byte strings by key within a key group. Only the
// goroutine of its subtask may call it. A returned slice is valid until the next call on the same
// table, or until Store.Tidy.
//
// Its methods are Upsert, Put, Get and Delete for single keys, Changed to list the keys changed
// since the last barrier, Warm to prefetch the keys of the next records, and Expire for a TTL.
type Table = memtable.Table

// Table returns the table with the given name, and creates it on first use.
func (s *Store) Table(name string) (*Table, error) { return s.cache.Table(name) }

// Tidy does the in-memory maintenance that is due: it expires, compacts and evicts entries. It
// invalidates every slice that a table has returned, so call it between two batches. It costs
// nothing if nothing is due.
func (s *Store) Tidy() error { return s.cache.Maintain() }

// Refill does one step of the cache warm-up: it loads a little of what the last restore left in the
// database, and reports whether there is more to load. Once memory is three quarters full, it only
// notes which keys exist. Call it between two batches.
func (s *Store) Refill() (more bool, err error) { return s.cache.WarmUp() }

// Freeze closes the current set of changes as the state of checkpoint n. It takes microseconds: work is proportional to
// the key groups, not to the entries.
func (s *Store) Freeze(n record.CheckpointID) *Snapshot {
	begin := time.Now()
	s.options.Budget.divide(n)
	snap := &Snapshot{store: s, n: n, began: begin, window: s.options.Pace.window()}
	snap.frozen, snap.write = s.backend.Freeze(n)
	s.queue.Lock()
	s.queue.pending = append(s.queue.pending, snap)
	s.queue.Unlock()
	s.publish(time.Since(begin), snap.frozen.Bytes())
	return snap
}

// Full reports whether the dirty limit is reached: the changes that are not yet persisted amount to
// Options.DirtyBytes. The subtask should take no more input until a checkpoint is persisted.
// Changes since the start of a flush in the background count until that flush has ended.
// Options.Pace may set a lower limit, which it calls its window.
func (s *Store) Full() bool {
	return s.cache.Full() || s.cache.DirtyBytes()+s.cache.FrozenBytes() >= s.options.Pace.window()
}

// Stalls reports whether the dirty limit is reached while an earlier snapshot is still being
// persisted. The write stall then ends without another barrier.
func (s *Store) Stalls() bool { return s.cache.FrozenBytes() > 0 && s.Full() }

// Filling reports whether the soft limit is reached: the changes since the last Freeze alone amount
// to half of Options.DirtyBytes. A checkpoint should begin before the subtask has to wait for one.
func (s *Store) Filling() bool {
	return s.cache.Filling() || s.cache.DirtyBytes() >= s.options.Pace.window()/2
}

// Discarded returns uploaded files that no checkpoint will ever refer to. Each file is returned
// once. Any goroutine may call it.
func (s *Store) Discarded() []record.Blob { return s.backend.Discarded() }

// Committed notifies the store that checkpoint n is committed, so that it drops the local copies of
// older ones. Any goroutine may call it.
func (s *Store) Committed(n record.CheckpointID) error { return s.backend.Committed(n) }

// HasDatabase reports whether the store has an open database. It has none, and no open files, until
// it flushes or restores flushed state. Any goroutine may call it.
func (s *Store) HasDatabase() bool { return s.backend.HasDatabase() }

// Close releases memory and files. Every Persist must have returned. Changes that were not
// persisted are discarded, because the next Open restores a checkpoint.
func (s *Store) Close() error {
	s.deleter.Stop()
	if s.backend == nil {
		return nil
	}
	return s.backend.Close()
}

// Err returns the error that made the store unusable, or nil. Any goroutine may call it. After
// ErrSync the process must exit, because the content of its files is unknown. After ErrBroken it is
// enough to reopen the store from a checkpoint.
func (s *Store) Err() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// fail makes the store unusable. Only the first error is kept.
func (s *Store) fail(err error) { s.failure.CompareAndSwap(nil, &err) }
