package blob

import (
	"hash/maphash"
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/internal/base/prefetch"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/multiget"
)

// The database tells where in a blob file the value of a key lies, so reading it takes two lookups.
// This file keeps those locations in memory too, which saves the first. A key in this index can be
// read without the database, so its SSTable may stay pending, and be ingested later with others.

// index maps keys to the locations of their values. It has every key that was written since the
// database last ingested its pending SSTables, and older keys too. It takes precedence over the
// database. A key takes about 21 bytes. Keys are identified by 80 bits of a hash with a per-process
// seed. Among a billion keys in one key group, two collide with a probability of 1e-6. A value is
// read with its key, so a collision would be reported as corruption. If one of the two keys is
// deleted, nothing is read and the other key would appear deleted too.
type index struct {
	seeds  [2]maphash.Seed
	shards []indexShard // by key group
	bytes  atomic.Int64
}

// indexShard is the index of one key group: a hash table with linear probing. used counts the slots
// that are not free.
type indexShard struct {
	sync.Mutex
	slots []Slot
	used  int
}

// Slot is an entry of the index. The lower 48 bits of rest are the location, and its other bits
// belong to the hash. A free slot has the location 0. A location tells where a record is; see
// fileBits.
type Slot struct{ hash, rest uint64 }

const (
	// SlotSize is the memory of a Slot, in bytes.
	SlotSize     = 16
	locationBits = 48
	locationMask = 1<<locationBits - 1
	// deleted is the location of a key that was deleted.
	deleted = locationMask

	// A location packs the file's handle (10 bits), the offset in units of recordAlign (32 bits)
	// and the size class (6 bits), which is the record's size rounded up; see classOf.
	fileBits, classBits = 10, 6
	fileShift           = locationBits - fileBits
)

// Known reports whether the index has the key, with a value or as deleted.
func (s Slot) Known() bool { return s.rest&locationMask != 0 }

// Moved returns the index update for a key whose value was written to r.
func (v *Files) Moved(key []byte, r Reference) Move {
	return v.index.moveOf(key, locationOf(r.at, r.size))
}

// Deleted returns the index update for a deleted key.
func (v *Files) Deleted(key []byte) Move { return v.index.moveOf(key, deleted) }

// UpdateIndex applies moves to the index. file is the blob file to which their values were written,
// and must be Indexable. It is nil if all moves are deletions.
func (v *Files) UpdateIndex(moves []Move, file *File) { v.index.set(moves, file) }

// IndexBytes returns the memory of the index. Any goroutine may call it.
func (v *Files) IndexBytes() int64 { return v.index.bytes.Load() }

// Move is an update of the index that is not applied yet: the new offset of a key's value, or the
// key's deletion. UpdateIndex adds the file to the location.
type Move struct {
	group record.KeyGroup
	slot  Slot
}

// possible reports whether key has a whole prefix and a valid key group. A key that was read
// without verifying its checksum may be garbage.
func (p *index) possible(key []byte) bool {
	return len(key) >= layout.PrefixSize && int(layout.GroupOf(key)) < len(p.shards)
}

// moveOf notes a location for a key, without its file.
func (p *index) moveOf(key []byte, location uint64) Move {
	m := Move{group: layout.GroupOf(key), slot: p.hash(key)}
	m.slot.rest |= location
	return m
}

func newIndex(groups int) *index {
	return &index{seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, shards: make([]indexShard, groups)}
}

// hash returns a Slot with the 80 hash bits of key and no location.
func (p *index) hash(key []byte) Slot {
	return Slot{maphash.Bytes(p.seeds[0], key), maphash.Bytes(p.seeds[1], key) << locationBits}
}

// locationOf packs the offset and the size of a record into a location, without its file.
func locationOf(at, size uint64) uint64 { return at/recordAlign<<classBits | classOf(size) }

// classOf returns the smallest size class that holds size bytes. Each class is at most a quarter
// larger than the previous one. The last class also stands for all larger sizes.
func classOf(size uint64) uint64 {
	if size <= 4*recordAlign {
		return 0
	}
	units := (size - 1) / recordAlign
	shift := uint64(bits.Len64(units) - 3)             //nolint:gosec // at least one
	return min(4*shift+units>>shift-3, 1<<classBits-1) // units >> shift is 4 to 7
}

// sizeOfClass returns the largest record size in a class. Records in the last class may be larger.
func sizeOfClass(class uint64) uint64 { return (4 + class%4) << (class / 4) * recordAlign }

// find returns the location of key. That is the constant deleted for a deleted key, and 0 if the
// index does not have the key.
func (p *index) find(key []byte) uint64 {
	s, wanted := &p.shards[layout.GroupOf(key)], p.hash(key)
	s.Lock()
	defer s.Unlock()
	if s.used == 0 {
		return 0
	}
	return s.slots[s.slot(wanted)].rest & locationMask
}

// home returns the slot at which probing for hash begins.
func (s *indexShard) home(hash uint64) int {
	at, _ := bits.Mul64(hash, uint64(len(s.slots)))
	return int(at) //nolint:gosec // less than the number of slots
}

// slot returns the index of the slot with wanted's hash, or else of the free slot where it belongs.
func (s *indexShard) slot(wanted Slot) int {
	for i := s.home(wanted.hash); ; i++ {
		if i == len(s.slots) {
			i = 0
		}
		// The slot is free, or all 80 hash bits match: the 64 in hash and the upper 16 in rest.
		if slot := s.slots[i]; slot.rest&locationMask == 0 ||
			slot.hash == wanted.hash && (slot.rest^wanted.rest)>>locationBits == 0 {
			return i
		}
	}
}

// prefetch loads the memory at which the search for a hash begins.
func (s *indexShard) prefetch(hash uint64) {
	if s.used > 0 {
		prefetch.At(&s.slots[s.home(hash)])
	}
}

// prefetch loads the home slots of keys into the CPU cache, ahead of their lookups.
func (p *index) prefetch(keys [][]byte) {
	for len(keys) > 0 {
		group := layout.GroupOf(keys[0])
		s := &p.shards[group]
		s.Lock()
		for ; len(keys) > 0 && layout.GroupOf(keys[0]) == group; keys = keys[1:] {
			s.prefetch(maphash.Bytes(p.seeds[0], keys[0]))
		}
		s.Unlock()
	}
}

// findAll copies the slot of each key into slots. An unknown key gets a free slot. Consecutive keys
// of one key group are prefetched together, so their cache misses overlap.
func (p *index) findAll(keys []multiget.Key, slots []Slot) {
	for len(keys) > 0 {
		group, n := layout.GroupOf(keys[0].Bytes), 1
		for n < min(len(keys), prefetchAhead) && layout.GroupOf(keys[n].Bytes) == group {
			n++
		}
		p.findIn(&p.shards[group], keys[:n], slots[:n])
		keys, slots = keys[n:], slots[n:]
	}
}

// findIn is findAll for keys of one shard. It first prefetches the slots of all keys, and then
// reads them. In between, slots holds the hashes.
func (p *index) findIn(s *indexShard, keys []multiget.Key, slots []Slot) {
	s.Lock()
	defer s.Unlock()
	if s.used == 0 {
		clear(slots)
		return
	}
	for i, k := range keys {
		slots[i] = p.hash(k.Bytes)
		s.prefetch(slots[i].hash)
	}
	for i, wanted := range slots {
		slots[i] = s.slots[s.slot(wanted)]
	}
}

// set implements Files.UpdateIndex. It locks a shard once for each run of moves in the same key
// group.
func (p *index) set(moves []Move, file *File) {
	in := uint64(0) // the bits of a location that name the file
	if file != nil {
		in = uint64(file.handle) << fileShift //nolint:gosec // a small number
	}
	for len(moves) > 0 {
		s, n := &p.shards[moves[0].group], 0
		s.Lock()
		for ; n < len(moves) && moves[n].group == moves[0].group; n++ {
			if next := n + prefetchAhead; next < len(moves) {
				s.prefetch(moves[next].slot.hash)
			}
			m := moves[n].slot
			if m.rest&locationMask != deleted {
				m.rest |= in
			}
			p.reserve(s)
			i := s.slot(m)
			if s.slots[i].rest&locationMask == 0 {
				s.used++
			}
			s.slots[i] = m
		}
		s.Unlock()
		moves = moves[n:]
	}
}

// add inserts the locations that a rebuild of the index has read from the database. If the index
// already has a key, its location may be newer than that in the database, so add keeps it.
func (p *index) add(group record.KeyGroup, slots []Slot) {
	s := &p.shards[group]
	s.Lock()
	defer s.Unlock()
	for _, slot := range slots {
		p.reserve(s)
		if i := s.slot(slot); s.slots[i].rest&locationMask == 0 {
			s.slots[i] = slot
			s.used++
		}
	}
}

// reserve grows s if one more entry would make it more than 7/8 full. Growing by a quarter wastes
// little memory.
func (p *index) reserve(s *indexShard) {
	if s.used+1 <= len(s.slots)/8*7 {
		return
	}
	old := s.slots
	s.slots = make([]Slot, max(32, len(old)+len(old)/4))
	for _, slot := range old {
		if slot.rest&locationMask != 0 {
			s.slots[s.slot(slot)] = slot
		}
	}
	p.bytes.Add(int64(SlotSize * (len(s.slots) - len(old))))
}

// clear empties the index.
func (p *index) clear() {
	for i := range p.shards {
		s := &p.shards[i]
		s.Lock()
		s.slots, s.used = nil, 0
		s.Unlock()
	}
	p.bytes.Store(0)
}

// prefetchAhead is the number of index slots whose memory loads overlap.
const prefetchAhead = 32
