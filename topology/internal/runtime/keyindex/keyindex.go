// Package keyindex is a hash table from keys to numbers, for callers that store the keys themselves.
// Unlike a map, it allocates nothing for a key, and holds no pointers. A Filter rules out most
// absent keys before a lookup.
package keyindex

import (
	"bytes"
	"hash/maphash"

	"github.com/weirstream/weir/internal/base/prefetch"
)

const minSlots = 16

// Index maps keys to numbers below 2^31. It cannot remove a single key.
type Index struct {
	keyOf func(number int) []byte
	seed  maphash.Seed
	// slots are probed linearly. At most half of them are used.
	slots []slot
	used  int
}

type slot struct {
	hash uint32
	// successor is the number plus one, or 0 in a free slot.
	successor uint32
}

// Place is where an Index has a key, or would have it. It is valid until the next Set or Reset.
type Place struct{ hash, at uint32 }

// New returns an empty index. keyOf returns the key of a number in the index.
func New(keyOf func(number int) []byte) *Index {
	return &Index{keyOf: keyOf, seed: maphash.MakeSeed(), slots: make([]slot, minSlots)}
}

// Find returns the number of key, or -1, and the Place to pass to Set. The search ends at a free
// slot or at the key. It compares the hashes first, which saves most calls of keyOf.
func (x *Index) Find(key []byte) (int, Place) {
	hash, mask := uint32(maphash.Bytes(x.seed, key)), uint32(len(x.slots)-1)
	for at := hash & mask; ; at = (at + 1) & mask {
		s := x.slots[at]
		number := int(s.successor) - 1
		if number < 0 || s.hash == hash && bytes.Equal(x.keyOf(number), key) {
			return number, Place{hash, at}
		}
	}
}

// Prefetch asks the processor for the memory that Find will read first.
func (x *Index) Prefetch(key []byte) {
	prefetch.At(&x.slots[maphash.Bytes(x.seed, key)&uint64(len(x.slots)-1)])
}

// Set gives a number to the key for which Find has returned p.
func (x *Index) Set(p Place, number int) {
	if x.slots[p.at].successor == 0 {
		x.used++
	}
	x.slots[p.at] = slot{p.hash, uint32(number + 1)}
	if 2*x.used > len(x.slots) {
		x.grow()
	}
}

// grow doubles the table. The slots have their hashes, so no key is read.
func (x *Index) grow() {
	old := x.slots
	x.slots = make([]slot, 2*len(old))
	mask := uint32(len(x.slots) - 1)
	for _, s := range old {
		if s.successor == 0 {
			continue
		}

		at := s.hash & mask
		for x.slots[at].successor != 0 {
			at = (at + 1) & mask
		}
		x.slots[at] = s
	}
}

// Reset removes all keys. It halves a table that was almost empty, so that the next Reset is cheaper.
func (x *Index) Reset() {
	if len(x.slots) > minSlots && 64*x.used < len(x.slots) {
		x.slots = x.slots[:len(x.slots)/2]
	}
	clear(x.slots)
	x.used = 0
}
