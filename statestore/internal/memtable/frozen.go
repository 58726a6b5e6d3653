package memtable

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// At a barrier, the store freezes its tables: it ends the current generation of changes, and takes
// a view that a background goroutine writes to the checkpoint. The view copies no entries. doc.go
// explains why it needs no lock. The cold tier is the database on disk, to which entries are
// flushed.

// Scope says which entries a snapshot holds.
type Scope uint8

const (
	// Changes is the entries that the frozen generation changed.
	Changes Scope = iota
	// Unflushed is all entries that the cold tier does not have. Such a snapshot and the cold tier
	// together hold the whole state.
	Unflushed
	// Flush is all entries that the cold tier does not have, in a snapshot that will be flushed to
	// it.
	Flush
	// Everything is the whole state of a Cache without a cold tier.
	Everything
)

// Frozen is a read-only view of the tables at a barrier. It belongs to one goroutine at a time,
// which need not be the owner. Views must be read and released in the order of freezing.
type Frozen struct {
	cache      *Cache
	generation uint32
	scope      Scope
	bytes      int             // the size of the generation's changes
	tables     []string        // the names, by table ID
	expired    []int64         // the thresholds of Table.Expire, by table ID
	shards     []frozenShard   // only those that the scope needs
	groups     layout.GroupSet // the key groups in which any table has a shard
	// dirtyLimit is a copy of the configured limit on unpersisted changes. Only the owner goroutine
	// may read the original.
	dirtyLimit int64
	// liveBytes estimates the size of the entries in use. tombstones is an upper bound on the
	// number of deletions that are not flushed.
	liveBytes, tombstones int
}

// frozenShard is what a snapshot reads of one shard. Its slices are those of the moment of
// freezing. Whatever the owner adds later lies beyond their length or in copies.
type frozenShard struct {
	table   uint32
	group   record.KeyGroup
	chunks  [][]byte
	next    int         // the end of the used part of the last chunk
	refs    []uint32    // entries that the generation changed
	freed   []freeEntry // entries that were replaced
	index   []uint64    // all entries; set for Everything only
	hasCold bool        // the cold tier may hold keys of the shard
}

// Freeze ends the current generation and returns a view of it. Its cost depends on the number of
// key groups, not on the number of entries.
func (c *Cache) Freeze(scope Scope) *Frozen {
	f := &Frozen{cache: c, generation: c.generation, scope: scope, bytes: c.dirtyBytes, tables: c.TableNames()}
	f.dirtyLimit = c.config.DirtyBytes
	c.spare.Lock()
	f.shards, c.spare.shards = c.spare.shards, nil
	c.spare.Unlock()
	if scope != Changes { // the view also reads entries of older generations
		c.walked = c.generation
	}
	flushed, slack := c.flushed.Load(), 0
	for _, t := range c.tables {
		f.expired = append(f.expired, t.expired)
		for group, sh := range t.shards {
			if sh == nil {
				continue
			}
			f.groups.Add(group, c.config.Groups)
			f.count(sh)
			slack += sh.slack()
			if p, ok := sh.freeze(c.generation, scope, flushed); ok {
				p.table, p.group = t.id, record.KeyGroup(group)
				f.shards = append(f.shards, p)
			}
		}
	}
	// Only deletions since the last flush can have left a tombstone that the cold tier lacks.
	f.tombstones = min(f.tombstones, c.deletions)
	if scope == Flush {
		c.deletions = 0
	}
	c.planShrink(slack)
	if int64(f.bytes) >= c.Limit()/2 {
		// The frozen changes fill half of the cache, and cannot be evicted yet. An eviction would
		// only copy them, while the snapshot keeps the originals in memory. Setting stuck postpones
		// it until the next flush, or until memory has grown further; see Cache.futile.
		c.stuck.bytes, c.stuck.flushed = c.bytes, flushed
	}
	c.generation++
	c.dirtyBytes = 0
	c.frozenBytes.Add(int64(f.bytes))
	return f
}

// count adds a shard to the estimates of live bytes and of tombstones. A tombstone matters only if
// the cold tier may have its key.
func (f *Frozen) count(sh *shard) {
	f.liveBytes += max(sh.arena.used()-sh.garbage, 0)
	if sh.hasCold {
		f.tombstones += sh.used - sh.live
	}
}

// LiveBytes estimates the size of all entries in memory that are neither replaced nor deleted.
func (f *Frozen) LiveBytes() int64 { return int64(f.liveBytes) }

// Tombstones returns an upper bound on the number of keys that are deleted in memory and still
// exist in the cold tier.
func (f *Frozen) Tombstones() int64 { return int64(f.tombstones) }

// Thresholds returns, by table ID, the TTL stamp below which entries have expired. The stamp is the
// time in the first eight bytes of a value; see Table.Expire. The caller must not change the slice.
func (f *Frozen) Thresholds() []int64 { return f.expired }

// Scope tells which entries the view holds.
func (f *Frozen) Scope() Scope { return f.scope }

// freeze captures the shard and starts a new dirty list. It reports whether the snapshot needs the
// shard. Changes needs a shard that this generation has changed. Unflushed and Flush need one that
// has changes which the cold tier lacks. Everything needs one that has changed or has a live key.
func (s *shard) freeze(generation uint32, scope Scope, flushed uint32) (p frozenShard, needed bool) {
	p = frozenShard{chunks: s.arena.chunks, next: s.arena.next, refs: s.dirty, freed: s.freed.list, hasCold: s.hasCold}
	needed = len(s.dirty) > 0
	if needed {
		s.changed = generation
	}
	switch scope {
	case Unflushed, Flush:
		needed = s.changed > flushed
		// A flush puts keys of the shard into the cold tier, so later deletions must keep their
		// tombstones.
		s.hasCold = s.hasCold || needed && scope == Flush
	case Everything:
		p.index, s.walker = s.index, generation
		needed = needed || s.live > 0
	}
	// The snapshot now owns the dirty list. Its memory can be reused once the snapshot is persisted.
	s.spare = s.dirty
	if len(s.dirty) < cap(s.dirty)/4 { // do not keep a mostly unused list
		s.spare = nil
	}
	// Start the bookkeeping of the next generation. All entries so far now count as frozen.
	s.buried, s.outgrown = 0, s.outgrown[:0]
	s.dirty, s.frozen, s.freed.reusable = nil, s.arena.end(), len(s.freed.list)
	return p, needed
}

// Bytes returns the size of the changes of the frozen generation.
func (f *Frozen) Bytes() int64 { return int64(f.bytes) }

// TableNames returns the names of the tables by ID. The caller must not change the slice.
func (f *Frozen) TableNames() []string { return f.tables }

// ExpiredBefore returns what Table.Expire was last given before the freeze, or 0 for a table
// without a TTL.
func (f *Frozen) ExpiredBefore(table uint32) int64 { return f.expired[table] }

// KeyGroups returns the key groups in which any table has a shard.
func (f *Frozen) KeyGroups() []record.KeyGroup { return f.groups.List() }

// Changed reports whether the frozen generation changed anything.
func (f *Frozen) Changed() bool {
	return slices.ContainsFunc(f.shards, func(p frozenShard) bool { return len(p.refs) > 0 })
}

// Covers reports whether the view holds a shard of any wanted key group.
func (f *Frozen) Covers(wanted func(record.KeyGroup) bool) bool {
	return slices.ContainsFunc(f.shards, func(p frozenShard) bool { return wanted(p.group) })
}

// MarkRead declares that no entry of the view will be read again. The owner may then change entries
// in place, however long the upload takes. While a flush in the background still reads an earlier
// view (a hold; see hold.go), that permission is postponed until the hold ends.
func (f *Frozen) MarkRead() {
	c := f.cache
	c.hold.read = f.generation
	if !c.hold.active {
		c.persisted.Store(f.generation)
	}
}

// MarkFlushed declares that the cold tier has all entries of the view, so that they may be evicted.
func (f *Frozen) MarkFlushed() { f.cache.flushed.Store(f.generation) }

// Release ends the use of the view and implies MarkRead. Call it once. During a hold (hold.go), the
// changes of the view keep counting toward the dirty limit.
func (f *Frozen) Release() {
	c := f.cache
	if c.hold.active {
		c.hold.bytes.Add(int64(f.bytes))
	}
	c.frozenBytes.Add(-int64(f.bytes))
	clear(f.shards) // so that the garbage collector can free rebuilt arenas
	c.spare.Lock()
	c.spare.shards = f.shards[:0]
	c.spare.Unlock()
	f.shards = nil
	f.MarkRead()
}
