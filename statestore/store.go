package statestore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/memtable"
	"github.com/weirstream/weir/statestore/internal/statedir"
)

// Classes of what Err returns and Persist wraps.
var (
	// ErrSync means that the operating system could not make a file durable, and may say the contrary next time.
	ErrSync = diskio.ErrSync
	// ErrBroken means that the database under the state cannot go on.
	ErrBroken = errors.New("the state database stopped")
	// ErrNoSpace means that the disk under the state is nearly full: free some, and the next try will do.
	ErrNoSpace = errors.New("no space left for state")
	// ErrFormat means that the state was written in a format that this version does not know.
	ErrFormat = layout.ErrFormat
	// ErrCorrupt means that stored state fails a checksum or is malformed: use another checkpoint.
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
	// Link does the same without reading the blob, if it lies on the file system of path, and says whether it did. Only its size is checked.
	Link(ctx context.Context, blob record.Blob, path string) (bool, error)
}

// backend is what differs between the ways to keep state. absorb and persist are called by the background, one call at a
// time; committed at any time; close by the owner when no other call runs.
type backend interface {
	// absorb puts what a snapshot holds where the cold tier finds it, if there is one.
	absorb(ctx context.Context, s *Snapshot) error
	// persist stores the state as of a snapshot.
	persist(ctx context.Context, s *Snapshot, up Uploader) (record.StateHandle, error)
	committed(n record.CheckpointID) error
	close() error
}

// Store is the keyed state of one operator in one subtask. Its methods belong to the goroutine of the subtask, except where
// they say otherwise; Snapshots are handed to one background goroutine.
type Store struct {
	options Options
	owned   func(record.KeyGroup) bool
	cache   *memtable.Cache
	backend backend
	deleter statedir.Deleter
	since   growth
	sealed  bool // seal was called

	// rooted says that the chain of this run's checkpoints holds all that the cold tier has: there is a base, or nothing
	// was restored. The background sets it.
	rooted atomic.Bool
	// complete says that it also holds what memory has besides. It does not after the number of subtasks has changed, when what had been
	// stored as deltas was read out of those of other subtasks. The background sets it.
	complete atomic.Bool
	failure  atomic.Pointer[error]
	figures  figures

	queue struct {
		sync.Mutex
		pending []*Snapshot // in the order of freezing: not persisted yet
		busy    bool        // a Persist is running
	}
}

// growth is what has been frozen as deltas: the bytes since the last base, and bytes and number since the deltas were last
// folded into one, or that base.
type growth struct {
	sinceBase, bytes, deltas int
}

// Open starts a store that is empty or holds the key groups in owned of what restore refers to: the states of all
// subtasks and operators of one checkpoint, written by any number of subtasks and any back end; those of other operators
// are left out. Whatever lies in the folder from before is deleted, never read: only a checkpoint is known to be whole. A
// nil owned owns all key groups.
func Open(ctx context.Context, o Options, restore []record.StateHandle, fetch Fetcher,
	owned func(record.KeyGroup) bool) (*Store, error) {
	if err := o.Validate(); err != nil {
		return nil, fmt.Errorf("%s: %w", o, err)
	}
	if owned == nil {
		owned = func(record.KeyGroup) bool { return true }
	}
	o = o.withDefaults()
	o.doubt = statedir.IsSuspect(o.Dir)
	s, err := openStore(ctx, o, restore, fetch, owned)
	if errors.Is(err, statedir.ErrUnverified) {
		o.Log.Warn("state is damaged, here or in the checkpoint store; comparing all files with their digests", "operator", o.Operator, "subtask", o.Subtask, "error", err)
		o.doubt = true
		return openStore(ctx, o, restore, fetch, owned)
	}
	return s, err
}

func openStore(ctx context.Context, o Options, restore []record.StateHandle, fetch Fetcher, owned func(record.KeyGroup) bool) (*Store, error) {
	s := &Store{options: o, owned: owned}
	s.cache = memtable.New(memtable.Config{
		Name: o.String(), Groups: o.Groups, Owned: owned, CacheBytes: o.CacheBytes, DirtyBytes: o.DirtyBytes, Log: o.logger(),
	})
	s.complete.Store(true)
	if err := s.open(ctx, restore, fetch); err != nil {
		err = fmt.Errorf("%s: %w", o, err)
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Table is one table of the operator's state: byte strings by key within a key group. Only the
// goroutine of its subtask may call it. A returned slice is valid until the next call on the same
// table, or until Store.Tidy.
//
// Its methods are Upsert, Put, Get and Delete for single keys, Changed to list the keys changed since
// the last barrier, Warm to prefetch the keys of the next records, and Expire for a TTL.
type Table = memtable.Table

// Table returns the table with the given name, and creates it on first use.
func (s *Store) Table(name string) (*Table, error) { return s.cache.Table(name) }

// Tidy does the in-memory maintenance that is due: it expires, compacts and evicts entries. It
// invalidates every slice that a table has returned, so call it between two batches. It costs
// nothing if nothing is due.
func (s *Store) Tidy() error { return s.cache.Maintain() }

// Refill does one step of the cache warm-up: it loads a little of what the last restore left in the
// database, and reports whether there is more to load. It stops when memory is three quarters full.
// Call it between two batches.
func (s *Store) Refill() (more bool, err error) { return s.cache.WarmUp() }

// Freeze closes the current set of changes as the state of checkpoint n. It takes microseconds: work is proportional to
// the key groups, not to the entries.
func (s *Store) Freeze(n record.CheckpointID) *Snapshot {
	begin := time.Now()
	snap := s.freeze()
	snap.n = n
	s.publish(time.Since(begin), snap.frozen.Bytes())
	return snap
}

func (s *Store) freeze() *Snapshot {
	snap := &Snapshot{store: s, extent: s.nextExtent()}
	snap.frozen = s.cache.Freeze(scopes[snap.extent])
	s.queue.Lock()
	s.queue.pending = append(s.queue.pending, snap)
	s.queue.Unlock()
	return snap
}

var scopes = [...]memtable.Scope{
	changes: memtable.Changes, unabsorbed: memtable.Flush, folded: memtable.Unflushed, layered: memtable.Flush, everything: memtable.Everything,
}

// maxDeltas is how many deltas of a single checkpoint there are, about, before they become one, and how many of those: each file is named in every
// manifest, and read in a restore.
const maxDeltas = 64

// layerShare is the part of Options.DeltaBytes from where on the changes of a single checkpoint are a layer, if memory is short. Smaller ones
// are stored twice, as a delta and then in a layer, but make no layers that are hardly worth a file. Where layers can wait for the database, they are worth
// it sooner (waitingShare).
const layerShare, waitingShare = 8, 16

// nextExtent decides what the next snapshot has to hold. A layer or base makes room: what it moves to the cold tier may leave memory,
// and its deltas need not be read in a restore. It costs ten times as much for an entry as a delta. So as long as memory has
// room, and what is not in the cold tier is less than a restore may have to read, the deltas are folded into one instead, once
// they have as much as that would write.
func (s *Store) nextExtent() extent {
	g, limit := &s.since, s.options.DeltaBytes
	sinceBase, sinceFold := int64(g.sinceBase+int(s.cache.DirtyBytes())), int64(g.bytes+int(s.cache.DirtyBytes()))
	kept := min(sinceBase, s.cache.Bytes()) // what the cold tier does not have, at most
	worth := limit / layerShare
	if s.cache.Limit() < s.options.CacheBytes {
		worth = limit / waitingShare
	}
	pressed := s.cache.Bytes() > s.cache.Limit()/2 && (sinceBase >= limit/2 || s.cache.DirtyBytes() >= worth)
	due := sinceFold >= limit || g.deltas >= maxDeltas && sinceFold >= kept || g.deltas >= maxDeltas*maxDeltas ||
		planted.Is(planted.StaleBase) && g.deltas > 5
	switch {
	case s.options.Backend != Pebble:
		return everything
	case !s.rooted.Load():
		*g = growth{}
		return unabsorbed
	case pressed, due && kept >= limit:
		*g = growth{}
		if s.options.bases {
			return unabsorbed
		}
		return layered
	case due, !s.complete.Load():
		*g = growth{sinceBase: int(sinceBase), deltas: 1}
		return folded
	case int(s.cache.DirtyBytes()) > 0:
		g.sinceBase, g.bytes = int(sinceBase), int(sinceFold)
		g.deltas++
	}
	return changes
}

// Full reports whether the dirty limit is reached: the changes that are not yet persisted amount to
// Options.DirtyBytes. The subtask should take no more input until a checkpoint is persisted.
func (s *Store) Full() bool { return s.cache.Full() }

// Stalls says that it is Full, and that a part of that is being persisted: there is more room when that is done, and no barrier has to come for it.
func (s *Store) Stalls() bool { return s.cache.FrozenBytes() > 0 && s.Full() }

// Filling says that the changes since the last Freeze alone have reached half of that bound: a checkpoint should come before the subtask has
// to wait for one.
func (s *Store) Filling() bool { return s.cache.DirtyBytes() >= s.options.DirtyBytes/2 }

// Discarded returns files that were uploaded, and that no checkpoint refers to nor ever will, each once. Any goroutine may call it.
func (s *Store) Discarded() (files []record.Blob) {
	if t, ok := s.backend.(*tier); ok {
		t.mu.Lock()
		defer t.mu.Unlock()
		files, t.mu.discarded = t.mu.discarded, nil
	}
	return files
}

// Committed tells that checkpoint n is committed: local copies of older ones are dropped. Any goroutine may call it.
func (s *Store) Committed(n record.CheckpointID) error { return s.backend.committed(n) }

// Close releases memory and files. Every Persist must have returned. What was not persisted is gone, as intended.
func (s *Store) Close() error {
	s.deleter.Stop()
	if s.backend == nil {
		return nil
	}
	return s.backend.close()
}

// Err returns what made the store unusable, or nil. Any goroutine may call it. After ErrSync the process must end: nobody
// knows what the operating system kept of the files. After ErrBroken a store opened anew from a checkpoint will do.
func (s *Store) Err() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

func (s *Store) fail(err error) { s.failure.CompareAndSwap(nil, &err) }
