package statestore

import (
	"hash/maphash"
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/internal/prefetch"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/multiget"
)

// places says where the values of keys lie that have been moved into files of values since the database last took up changes, and of those from before as
// well: what it says of a key counts, whatever the database has. So most look-ups cost the reading of the value alone, and the database may take up many
// layers together (pebble_pending.go). A key takes about 21 bytes.
//
// Keys are known by 80 bits of a hash with a seed of this process: two of a billion keys in a key group have the same with a probability of 1e-6.
// A value is read with its key, so that would show as damage. Where one of the two was deleted nothing is read, and the other would be gone as well.
type places struct {
	seeds  [2]maphash.Seed
	shards []placeShard // by key group
	bytes  atomic.Int64
}

type placeShard struct {
	sync.Mutex
	slots []placed
	used  int
}

// placed is a slot. The lower 48 bits of rest are the place, the others belong to the hash. A free slot has no place.
type placed struct{ hash, rest uint64 }

const (
	placedSize = 16
	placeBits  = 48
	placeMask  = 1<<placeBits - 1
	// nowhere is the place of a key that was deleted.
	nowhere = placeMask

	// A place is the number of a file among those that are open (10 bits), the offset in units of valueUnit (32 bits) and the class of the size (6 bits).
	fileBits, classBits = 10, 6
	fileShift           = placeBits - fileBits
)

// move says where the value of a key lies from now on, in a file that is the same for all.
type move struct {
	group record.KeyGroup
	slot  placed
}

// possible says whether there can be such a key: one that was read without its checksum may be anything.
func (p *places) possible(key []byte) bool {
	return len(key) >= layout.PrefixSize && int(layout.GroupOf(key)) < len(p.shards)
}

// moveOf notes a place for a key, without its file.
func (p *places) moveOf(key []byte, place uint64) move {
	m := move{group: layout.GroupOf(key), slot: p.hash(key)}
	m.slot.rest |= place
	return m
}

func newPlaces(groups int) *places {
	return &places{seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, shards: make([]placeShard, groups)}
}

func (p *places) hash(key []byte) placed {
	return placed{maphash.Bytes(p.seeds[0], key), maphash.Bytes(p.seeds[1], key) << placeBits}
}

// placeOf packs a place, without its file.
func placeOf(at, size uint64) uint64 { return at/valueUnit<<classBits | classOf(size) }

// classOf is the smallest class whose size is enough; sizes grow by a quarter or less. The last class is for all that are larger, too.
func classOf(size uint64) uint64 {
	if size <= 4*valueUnit {
		return 0
	}
	units := (size - 1) / valueUnit
	shift := uint64(bits.Len64(units) - 3)             //nolint:gosec // at least one
	return min(4*shift+units>>shift-3, 1<<classBits-1) // units >> shift is 4 to 7
}

// sizeOfClass is the most that a value of the class takes, but for the last.
func sizeOfClass(class uint64) uint64 { return (4 + class%4) << (class / 4) * valueUnit }

// find returns where a key lies: a place with the file in it, nowhere, or 0 where that is not known.
func (p *places) find(key []byte) uint64 {
	s, wanted := &p.shards[layout.GroupOf(key)], p.hash(key)
	s.Lock()
	defer s.Unlock()
	if s.used == 0 {
		return 0
	}
	return s.slots[s.slot(wanted)].rest & placeMask
}

// home is where the search for a hash begins.
func (s *placeShard) home(hash uint64) int {
	at, _ := bits.Mul64(hash, uint64(len(s.slots)))
	return int(at) //nolint:gosec // less than the number of slots
}

// slot is where a hash is, or a free slot for it.
func (s *placeShard) slot(wanted placed) int {
	for i := s.home(wanted.hash); ; i++ {
		if i == len(s.slots) {
			i = 0
		}
		if slot := s.slots[i]; slot.rest&placeMask == 0 || slot.hash == wanted.hash && (slot.rest^wanted.rest)>>placeBits == 0 {
			return i
		}
	}
}

// warm asks for the memory in which the search for a hash begins, see warm.go.
func (s *placeShard) warm(hash uint64) {
	if s.used > 0 {
		prefetch.At(&s.slots[s.home(hash)])
	}
}

// warm does that for keys which are to be looked up next.
func (p *places) warm(keys [][]byte) {
	for len(keys) > 0 {
		group := layout.GroupOf(keys[0])
		s := &p.shards[group]
		s.Lock()
		for ; len(keys) > 0 && layout.GroupOf(keys[0]) == group; keys = keys[1:] {
			s.warm(maphash.Bytes(p.seeds[0], keys[0]))
		}
		s.Unlock()
	}
}

// findAll copies the slot of each key, which is a free one where the key is not known. The waits for memory overlap among those of one key group in a row.
func (p *places) findAll(keys []multiget.Key, slots []placed) {
	for len(keys) > 0 {
		group, n := layout.GroupOf(keys[0].Bytes), 1
		for n < min(len(keys), prefetchAhead) && layout.GroupOf(keys[n].Bytes) == group {
			n++
		}
		p.findIn(&p.shards[group], keys[:n], slots[:n])
		keys, slots = keys[n:], slots[n:]
	}
}

func (p *places) findIn(s *placeShard, keys []multiget.Key, slots []placed) {
	s.Lock()
	defer s.Unlock()
	if s.used == 0 {
		clear(slots)
		return
	}
	for i, k := range keys {
		slots[i] = p.hash(k.Bytes)
		s.warm(slots[i].hash)
	}
	for i, wanted := range slots {
		slots[i] = s.slots[s.slot(wanted)]
	}
}

// set takes up moves into a file, which is nil where keys were deleted only.
func (p *places) set(moves []move, file *valueFile) {
	in := uint64(0)
	if file != nil {
		in = uint64(file.handle) << fileShift //nolint:gosec // a small number
	}
	for len(moves) > 0 {
		s, n := &p.shards[moves[0].group], 0
		s.Lock()
		for ; n < len(moves) && moves[n].group == moves[0].group; n++ {
			if next := n + prefetchAhead; next < len(moves) {
				s.warm(moves[next].slot.hash)
			}
			m := moves[n].slot
			if m.rest&placeMask != nowhere {
				m.rest |= in
			}
			p.reserve(s)
			i := s.slot(m)
			if s.slots[i].rest&placeMask == 0 {
				s.used++
			}
			s.slots[i] = m
		}
		s.Unlock()
		moves = moves[n:]
	}
}

// add takes up places from before all that set was told: of a key that is known they are outdated.
func (p *places) add(group record.KeyGroup, slots []placed) {
	s := &p.shards[group]
	s.Lock()
	defer s.Unlock()
	for _, slot := range slots {
		p.reserve(s)
		if i := s.slot(slot); s.slots[i].rest&placeMask == 0 {
			s.slots[i] = slot
			s.used++
		}
	}
}

// reserve makes sure that one more slot is free than is needed. Growing by a quarter wastes little memory.
func (p *places) reserve(s *placeShard) {
	if s.used+1 <= len(s.slots)/8*7 {
		return
	}
	old := s.slots
	s.slots = make([]placed, max(32, len(old)+len(old)/4))
	for _, slot := range old {
		if slot.rest&placeMask != 0 {
			s.slots[s.slot(slot)] = slot
		}
	}
	p.bytes.Add(int64(placedSize * (len(s.slots) - len(old))))
}

// clear forgets all.
func (p *places) clear() {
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
