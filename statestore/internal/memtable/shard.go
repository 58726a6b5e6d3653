package memtable

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/base/prefetch"
)

// A shard is the part of a table that belongs to one key group: an open-addressing index with linear probing over an
// arena. A slot of the index is one word: bit 63 the clock bit of eviction, 31 bits of the key's hash, 32 bits of ref;
// a zero word is free. Deleted keys keep their slot as a tombstone until a rebuild.
type shard struct {
	index []uint64
	used  int // slots taken, tombstones included
	live  int // slots that are no tombstones
	arena arena
	// garbage estimates the bytes that a rebuild would free: replaced entries, and tombstones.
	garbage int
	// buried is the part of garbage that must stay until the next freeze: the keys of the tombstones
	// of the current generation.
	buried int
	// rebuildAt is the arena size below which a rebuild is not worth its price again.
	rebuildAt int
	// dirty lists the entries of the current generation in the order in which they were first changed.
	dirty []uint32
	// spare is the dirty list from the last freeze, or nil. Its memory is reused once the
	// generation shard.changed is persisted.
	spare []uint32
	freed freeList
	// outgrown lists dead entries of the current generation that Splice may reuse, oldest first.
	outgrown []freeEntry
	// frozen is the end of the arena at the last freeze. No snapshot has an entry at or after that
	// ref.
	frozen int
	// Table.Warm loads the keys of the next records from the cold tier. round is the Cache.round of
	// the last such call that concerned this shard, and brought is where the arena ended before
	// that call, so the entries that it loaded have that ref or a higher one. Cache.touch does not
	// mark those as recently used during that round, because most are not needed again soon.
	brought int
	round   uint32
	// changed is the newest frozen generation that changed an entry here.
	changed uint32
	// hasCold is true if the cold tier may hold any key of the shard.
	hasCold  bool
	coldKeys coldKeys
	// walker is the newest generation whose snapshot walks index; a slot must not change before that is persisted.
	walker uint32
}

const (
	clockBit = 1 << 63
	hashBits = 31
	hashMask = 1<<hashBits - 1
	minIndex = 8
	// An index doubles up to smallIndex slots, and then grows by that many or by a quarter.
	smallIndex = 64
)

func slotHash(slot uint64) uint32 { return uint32(slot>>32) & hashMask }

// home returns the first slot to probe for hash. It works for any index length, so the index need
// not be rounded up to a power of two.
//
//nolint:gosec // the result is below len(s.index), so it fits into an int
func (s *shard) home(hash uint32) int { return int(uint64(hash) * uint64(len(s.index)) >> hashBits) }

// find returns the place of key in the index and its ref, or a free place and ref 0. The index must have a free place.
func (s *shard) find(hash uint32, key []byte) (place int, ref uint32) {
	for i := s.home(hash); ; i++ {
		if i == len(s.index) {
			i = 0
		}
		slot := s.index[i]
		if slot == 0 {
			return i, 0
		}
		if slotHash(slot) == hash {
			if bytes.Equal(s.arena.entry(uint32(slot)).key(), key) {
				return i, uint32(slot)
			}
		}
	}
}

// likely returns the place where a key with the given hash probably is, for prefetching: the first
// slot with that hash, or a free one. It reads no entry. The home slot alone would be a poor guess,
// because a third of the keys are elsewhere.
func (s *shard) likely(hash uint32) int {
	for i := s.home(hash); ; i++ {
		if i == len(s.index) {
			i = 0
		}
		if slot := s.index[i]; slot == 0 || slotHash(slot) == hash {
			return i
		}
	}
}

// set writes a slot and preserves its clock bit. persisted is the newest generation that no
// snapshot reads. If a snapshot is still walking the index, set copies the index first.
func (s *shard) set(place int, hash, ref, persisted uint32) {
	if s.walker > persisted {
		s.index = append([]uint64(nil), s.index...)
		s.walker = 0
	}
	if s.index[place] == 0 {
		s.used++
	}
	s.index[place] = s.index[place]&clockBit | uint64(hash)<<32 | uint64(ref)
}

// reserve grows the index if one more key would make it over three quarters full. It reports
// whether the index was replaced, which invalidates all places.
func (s *shard) reserve() bool {
	if (s.used+1)*4 <= len(s.index)*3 {
		return false
	}
	slots := len(s.index)
	s.resizeIndex(slots + max(slots/4, min(slots, smallIndex)))
	return true
}

// resizeIndex moves the keys into a new index with at least the given number of slots.
func (s *shard) resizeIndex(slots int) {
	old := s.index
	s.index, s.walker = newIndex(slots), 0
	for _, slot := range old {
		if slot != 0 {
			s.index[s.free(slotHash(slot))] = slot
		}
	}
}

// newIndex returns an index with at least the given number of slots. It also uses the capacity that
// Go's allocator adds, up to an eighth.
func newIndex(slots int) []uint64 {
	index := slices.Grow([]uint64(nil), max(minIndex, slots))
	return index[:cap(index)]
}

// free returns the first free place at or after the home of hash.
func (s *shard) free(hash uint32) int {
	i := s.home(hash)
	for s.index[i] != 0 {
		i++
		if i == len(s.index) {
			i = 0
		}
	}
	return i
}

func (s *shard) bytes() int { return s.arena.size + 8*len(s.index) }

// A keeper decides whether a rebuild keeps an entry of an earlier generation. exists is false for a
// tombstone or an expired entry.
type keeper func(slot uint64, e entry, exists bool) bool

// rebuild copies what is kept into a new arena and a new index; snapshots go on reading the old
// ones. The entries of the current generation are always kept, in their order, and the callback
// keep decides on the others. An expired entry is treated like a tombstone.
//
// A growing value may have spare capacity (splice.go). Whenever it outgrows its entry, it moves to
// the end of the dirty list, so the values near that end are probably still growing. Those in the
// last quarter of the list keep their spare capacity. trimmed is the number of bytes that the rest
// of the list has lost.
func (s *shard) rebuild(t *Table, keep keeper) (trimmed int, err error) {
	generation := t.cache.generation
	fresh := shard{
		index: newIndex(indexFor(s.used)), buried: s.buried, spare: s.spare, changed: s.changed, hasCold: s.hasCold,
	}
	fresh.dirty = make([]uint32, 0, min(len(s.dirty), s.used))
	for i, ref := range s.dirty {
		if next := i + prefetchAhead/4; next < len(s.dirty) {
			s.prefetchEntry(s.dirty[next])
		}
		e := s.arena.entry(ref)
		if e.dead() {
			continue
		}
		room := e.room()
		if i < len(s.dirty)/4*3 {
			room = len(e.value())
			trimmed += e.size() - entrySize(len(e.key()), room)
		}
		to, err := fresh.adopt(t.hash(e.key()), e, room, !e.tombstone(), s.mayMove(t.cache, ref, e))
		if err != nil {
			return 0, err
		}
		fresh.dirty = append(fresh.dirty, to)
	}
	older := s.index
	if fresh.used == s.used { // all keys were on the dirty list
		older = nil
	}
	for i, slot := range older {
		if next := i + prefetchAhead; next < len(s.index) {
			s.prefetchSlot(next)
		}
		if slot == 0 {
			continue
		}
		e := s.arena.entry(uint32(slot))
		exists := !e.tombstone() && !e.expiredBefore(t.expired)
		// The first loop has copied the entries of the current generation.
		if e.generation() == generation || !keep(slot, e, exists) {
			continue
		}
		movable := s.mayMove(t.cache, uint32(slot), e)
		if _, err := fresh.adopt(slotHash(slot), e, len(e.value()), exists, movable); err != nil {
			return 0, err
		}
	}
	fresh.coldKeys = s.coldKeys
	fresh.rebuildAt = fresh.arena.size + fresh.arena.size/4
	*s = fresh // no snapshot has anything of the new arena: frozen is 0
	return trimmed, nil
}

// prefetchSlot asks for the entry at a place, if there is one; see prefetch.go.
func (s *shard) prefetchSlot(place int) {
	if ref := uint32(s.index[place]); ref != 0 {
		s.prefetchEntry(ref)
	}
}

// prefetchEntry has the processor load an entry ahead of its use.
func (s *shard) prefetchEntry(ref uint32) { prefetch.At(&s.arena.entry(ref)[0]) }

// mayMove reports whether the entry at ref has a chunk of its own that no snapshot reads.
func (s *shard) mayMove(c *Cache, ref uint32, e entry) bool {
	return len(e) > maxChunk && c.mayChange(s, ref, e.generation())
}

// adopt adds an entry of the old shard to s, the new shard of a rebuild, and returns its ref. If
// exists is true, it copies e, with capacity for a value of room bytes. Otherwise it adds a
// tombstone for the key. If movable is true (see mayMove) and the size stays the same, the entry's
// chunk is moved to s without a copy. Copying large entries would allocate memory faster than the
// garbage collector frees it.
func (s *shard) adopt(hash uint32, e entry, room int, exists, movable bool) (ref uint32, err error) {
	if !exists {
		room = 0
	}
	size := entrySize(len(e.key()), room)
	b, moves := []byte(e), movable && exists && size == len(e)
	if moves {
		ref, err = s.arena.attach(e)
	} else {
		ref, b, _, err = s.arena.alloc(size)
	}
	if err != nil {
		return 0, err
	}
	s.index[s.free(hash)] = uint64(hash)<<32 | uint64(ref)
	s.used++
	if exists {
		switch {
		case moves: // the attached chunk already holds the entry
		case size == e.size():
			copy(b, e[:size])
		default:
			entry(b).init(e.generation(), e.key(), room)
			entry(b).resize(copy(entry(b).value(), e.value()))
		}
		s.live++
		return ref, nil
	}
	entry(b).init(e.generation(), e.key(), 0)
	entry(b).bury()
	s.garbage += size
	return ref, nil
}

// indexFor returns the index length at which the given number of keys has a load factor of two
// thirds.
func indexFor(keys int) int { return keys + keys/2 + 1 }
