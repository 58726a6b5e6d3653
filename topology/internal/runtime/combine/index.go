package combine

import (
	"bytes"
	"hash/maphash"
	"math/bits"
	"slices"

	"github.com/weirstream/weir/record"
)

// none ends a list of records.
const none = -1

// group is the list of the records with the same key and pane.
type group struct {
	pane int64
	// first and last are indexes into the records.
	first, last, count int32
}

// index groups records. Its memory is reused for the next records.
type index struct {
	seed   maphash.Seed
	groups []group
	// slots is a hash table with linear probing. A slot has 0, or 1 plus an index into groups.
	slots []int32
	// next has, for each record in a group, the index of the following one.
	next []int32
}

func newIndex() index { return index{seed: maphash.MakeSeed()} }

// build returns the groups in the order of their first records. Tombstones, partial results, and
// records without a key or a pane belong to no group.
func (x *index) build(records []record.Record, folder Folder) []group {
	// The size is a power of two, and more than twice the number of records.
	size := 2 << bits.Len(uint(len(records)))
	x.slots, x.next = slices.Grow(x.slots[:0], size)[:size], slices.Grow(x.next[:0], len(records))[:len(records)]
	x.groups = x.groups[:0]
	clear(x.slots)
	for i := range int32(len(records)) {
		r := &records[i]
		if r.Key == nil || r.Value == nil || r.Side == record.PartialSide {
			continue
		}
		if pane, ok := folder.Pane(r); ok {
			x.add(records, i, pane)
		}
	}
	return x.groups
}

// add appends records[i] to the group of its key and pane, and creates that group if needed.
func (x *index) add(records []record.Record, i int32, pane int64) {
	const spread = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	r, mask := &records[i], uint64(len(x.slots)-1)
	x.next[i] = none
	at := (maphash.Bytes(x.seed, r.Key) + uint64(pane)*spread>>32) & mask
	for ; x.slots[at] != 0; at = (at + 1) & mask {
		g := &x.groups[x.slots[at]-1]
		if g.pane == pane && bytes.Equal(records[g.first].Key, r.Key) {
			x.next[g.last], g.last = i, i
			g.count++
			return
		}
	}
	x.groups = append(x.groups, group{pane: pane, first: i, last: i, count: 1})
	x.slots[at] = int32(len(x.groups))
}
