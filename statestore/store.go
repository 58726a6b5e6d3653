package statestore

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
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

// coldTier finds what is not in memory. The value is valid until the next call.
type coldTier interface {
	get(table uint32, group record.KeyGroup, key []byte) (value []byte, found bool, err error)
	// getAll looks up keys that are sorted by key group and key, as many as it likes, and appends their values to the buffer. Any goroutine
	// may call it.
	getAll(table uint32, keys []wanted, values []byte) ([]byte, error)
	// memory is what it takes of the memory for tables, in bytes.
	memory() int64
	// surveying says that it is finding out where values lie. Any goroutine may call it.
	surveying() bool
}

type grownShard struct {
	shard *shard
	table *Table
}

// Store is the keyed state of one operator in one subtask. Its methods belong to the goroutine of the subtask, except where
// they say otherwise; Snapshots are handed to one background goroutine.
type Store struct {
	options Options
	owned   func(record.KeyGroup) bool
	tables  []*Table // by id
	backend backend
	cold    coldTier // nil where memory holds everything
	deleter statedir.Deleter
	memory

	// persisted is the newest generation on whose entries no snapshot depends any more; the background raises it.
	persisted atomic.Uint32
	// absorbed is the newest generation that the cold tier has, with all before it; the background raises it.
	absorbed atomic.Uint32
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
		parts   []part      // of a snapshot that is over, for the next: the stream stands still while memory is allocated for it
	}
}

// memory is the accounting of the owner goroutine.
type memory struct {
	generation uint32
	bytes      int // of all shards
	dirtyBytes int // of the current generation
	// walked is the generation of the newest snapshot that reads entries of older generations too.
	walked uint32
	since  growth
	hits   int64
	misses int64
	// grown are the shards that have taken memory since the last maintenance.
	grown []grownShard
	hand  clockHand
	// stuck is what the clock hand could not bring under the limit, and the generation that the cold tier had then. Where it has spared entries because they were
	// used, it can the next time.
	stuck struct {
		bytes    int
		absorbed uint32
		spared   bool
	}
	// round counts the runs of records that tables were told of ahead.
	round uint32
	// evicted says that shards may have let go of keys.
	evicted bool
	refill  refill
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
	s.generation, s.round = 1, 1
	s.complete.Store(true)
	if err := s.open(ctx, restore, fetch); err != nil {
		err = fmt.Errorf("%s: %w", o, err)
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Table opens a table; the second call for a name returns the same one.
func (s *Store) Table(name string) (*Table, error) {
	if len(name) == 0 || len(name) > layout.MaxTableName {
		return nil, fmt.Errorf("%s: table %q: a name must have 1 to %d bytes", s.options, name, layout.MaxTableName)
	}
	for _, t := range s.tables {
		if t.name == name {
			return t, nil
		}
	}
	return s.addTable(name), nil
}

func (s *Store) addTable(name string) *Table {
	t := &Table{id: uint32(len(s.tables)), name: name, store: s, seed: maphash.MakeSeed(),
		shards: make([]*shard, s.options.Groups)}
	s.tables = append(s.tables, t)
	return t
}

// Freeze closes the current set of changes as the state of checkpoint n. It takes microseconds: work is proportional to
// the key groups, not to the entries.
func (s *Store) Freeze(n record.CheckpointID) *Snapshot {
	begin := time.Now()
	snap := s.freeze()
	snap.n = n
	s.publish(time.Since(begin), snap.bytes)
	return snap
}

func (s *Store) freeze() *Snapshot {
	snap := &Snapshot{store: s, generation: s.generation, bytes: s.dirtyBytes, tables: s.tables[:len(s.tables):len(s.tables)],
		extent: s.nextExtent()}
	s.queue.Lock()
	snap.parts, s.queue.parts = s.queue.parts, nil
	s.queue.Unlock()
	if snap.extent != changes {
		s.walked = s.generation
	}
	absorbed := s.absorbed.Load()
	for _, t := range s.tables {
		snap.expired = append(snap.expired, t.expired)
		for group, sh := range t.shards {
			if sh == nil {
				continue
			}
			snap.groups.Add(group, s.options.Groups)
			if p, ok := sh.freeze(s.generation, snap.extent, absorbed); ok {
				p.table, p.group, p.expired = t, record.KeyGroup(group), t.expired
				snap.parts = append(snap.parts, p)
			}
		}
	}
	s.generation++
	s.dirtyBytes = 0
	s.queue.Lock()
	s.queue.pending = append(s.queue.pending, snap)
	s.queue.Unlock()
	s.figures.frozenBytes.Add(int64(snap.bytes))
	return snap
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
	sinceBase, sinceFold := int64(g.sinceBase+s.dirtyBytes), int64(g.bytes+s.dirtyBytes)
	kept := min(sinceBase, int64(s.bytes)) // what the cold tier does not have, at most
	worth := limit / layerShare
	if s.cacheBytes() < s.options.CacheBytes {
		worth = limit / waitingShare
	}
	pressed := int64(s.bytes) > s.cacheBytes()/2 && (sinceBase >= limit/2 || int64(s.dirtyBytes) >= worth)
	due := sinceFold >= limit || g.deltas >= maxDeltas && sinceFold >= kept || g.deltas >= maxDeltas*maxDeltas ||
		planted.Is(planted.StaleBase) && g.deltas > 5
	switch {
	case s.cold == nil:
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
	case s.dirtyBytes > 0:
		g.sinceBase, g.bytes = int(sinceBase), int(sinceFold)
		g.deltas++
	}
	return changes
}

// freeze captures the shard for a snapshot and starts a new list of changes. It says whether the snapshot needs the shard.
func (s *shard) freeze(generation uint32, e extent, absorbed uint32) (p part, needed bool) {
	p = part{chunks: s.arena.chunks, next: s.arena.next, refs: s.dirty, holes: s.holes.list}
	needed = len(s.dirty) > 0
	if needed {
		s.changed = generation
	}
	switch e {
	case unabsorbed, folded, layered:
		needed = s.changed > absorbed
		s.beneath = s.beneath || needed && e != folded
	case everything:
		p.index, s.walker = s.index, generation
		needed = needed || s.live > 0
	}
	if s.spare = s.dirty; len(s.dirty) < cap(s.dirty)/4 { // it has been busier than it is
		s.spare = nil
	}
	s.dirty, s.frozen, s.holes.ripe = nil, s.arena.end(), len(s.holes.list)
	return p, needed
}

// cacheBytes is the memory that is left for tables.
func (s *Store) cacheBytes() int64 {
	if s.cold == nil {
		return s.options.CacheBytes
	}
	return s.options.CacheBytes - s.cold.memory()
}

// Full says that the changes not yet persisted have reached their bound: the subtask should take no more input until a
// checkpoint has been persisted.
func (s *Store) Full() bool {
	return int64(s.dirtyBytes)+s.figures.frozenBytes.Load() >= s.options.DirtyBytes
}

// Stalls says that it is Full, and that a part of that is being persisted: there is more room when that is done, and no barrier has to come for it.
func (s *Store) Stalls() bool { return s.figures.frozenBytes.Load() > 0 && s.Full() }

// Filling says that the changes since the last Freeze alone have reached half of that bound: a checkpoint should come before the subtask has
// to wait for one.
func (s *Store) Filling() bool { return int64(s.dirtyBytes) >= s.options.DirtyBytes/2 }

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

// mayChange says whether no snapshot needs the bytes of the entry at ref any more, which is of generation g. None has what was added to the arena since the
// last freeze. A delta reads only the entries that its generation changed; other snapshots read older ones too, so while one of them is pending nothing else
// may change but the current generation.
func (s *Store) mayChange(sh *shard, ref, g uint32) bool {
	if g == s.generation || int(ref) >= sh.frozen {
		return true
	}
	persisted := s.persisted.Load()
	return g <= persisted && s.walked <= persisted
}

// touch notes a hit and, where entries can be evicted, that the key is in use. For records that were looked at together, what was brought into memory for
// them is used once: of a large state most keys have to leave before they come again.
func (s *Store) touch(sh *shard, place int) {
	s.hits++
	if slot := sh.index[place]; s.cold != nil && (sh.round != s.round || int(uint32(slot)) < sh.brought) {
		sh.index[place] = slot | clockBit
	}
}
