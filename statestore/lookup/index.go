package lookup

import (
	"hash/maphash"
	"math"
	"math/bits"

	"github.com/weirstream/weir/record"
)

// The entries of a snapshot file are not sorted, so a lookup would have to read all of them. When a
// file is first read, each part of it, a page, gets a small hash index in memory. A later lookup
// reads only the pages whose index has its hash.

// hasher hashes the prefixes of the keys of one table and key group.
type hasher struct {
	seed maphash.Seed
	// base is the hash of the table and the key group.
	base uint64
}

func newHasher(seed maphash.Seed, table string, group record.KeyGroup) hasher {
	const odd = 0x9e3779b97f4a7c15 // spreads the key group over all bits
	return hasher{seed, maphash.String(seed, table) + uint64(group)*odd}
}

func (h hasher) hash(prefix []byte) uint64 { return h.base ^ maphash.Bytes(h.seed, prefix) }

// located is an entry of a page: the hash of its prefix, and its offset.
type located struct {
	hash   uint64
	offset uint32
}

// index finds the entries of a page by the hash of their prefixes. The high half of a hash selects
// a bucket. A slot has the offset of an entry in its low bits, and bits of the hash above those.
type index struct {
	// Bucket b is slots[bounds[b]:bounds[b+1]], in the order of the page.
	bounds, slots []uint32
	offsetMask    uint32
}

// bucketSize is the mean number of slots in a bucket.
const bucketSize = 4

func bucketsFor(entries int) int { return entries/bucketSize + 1 }

// indexBytes returns the size of an index of the given number of entries.
func indexBytes(entries int) int64 { return 4 * int64(entries+bucketsFor(entries)+1) }

// indexable reports whether a slot can hold the offsets of a page.
func indexable(pageSize int) bool { return int64(pageSize) <= math.MaxInt32 }

// newIndex sorts the entries of a page into buckets, by counting.
func newIndex(entries []located, pageSize int) *index {
	buckets := bucketsFor(len(entries))
	memory := make([]uint32, len(entries)+buckets+1)
	//nolint:gosec // a length
	x := &index{bounds: memory[:buckets+1], slots: memory[buckets+1:], offsetMask: 1<<bits.Len(uint(pageSize)) - 1}
	for _, e := range entries {
		x.bounds[x.bucket(e.hash)]++
	}
	for b := 1; b <= buckets; b++ {
		x.bounds[b] += x.bounds[b-1]
	}
	for i := len(entries) - 1; i >= 0; i-- { // each bound moves from the end of its bucket to the start
		b := x.bucket(entries[i].hash)
		x.bounds[b]--
		x.slots[x.bounds[b]] = x.tag(entries[i].hash) | entries[i].offset
	}
	return x
}

// bucket scales the high 32 bits of hash to the number of buckets, which avoids a division.
//
//nolint:gosec // a length
func (x *index) bucket(hash uint64) uint64 { return hash >> 32 * uint64(len(x.bounds)-1) >> 32 }

// tag returns the bits of hash that a slot stores above the offset.
func (x *index) tag(hash uint64) uint32 { return uint32(hash) &^ x.offsetMask } //nolint:gosec // the low half

// appendOffsets appends the offsets of the entries that may have the hash, in ascending order.
func (x *index) appendOffsets(offsets []int, hash uint64) []int {
	b, tag := x.bucket(hash), x.tag(hash)
	for _, slot := range x.slots[x.bounds[b]:x.bounds[b+1]] {
		if slot&^x.offsetMask == tag {
			offsets = append(offsets, int(slot&x.offsetMask))
		}
	}
	return offsets
}
