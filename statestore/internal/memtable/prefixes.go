package memtable

import (
	"bytes"
	"slices"
)

// An SSTable stores the common prefix of neighbouring keys only once, whereas a delta stores each
// key whole. This file estimates how many bytes an SSTable would save. Package chain uses the
// estimate to decide when to flush instead of writing another delta.

// SharedKeyBytes looks at no more than sampledSlots slots of one index for each table.
const sampledSlots = 2048

// SharedKeyBytes estimates how many bytes the unflushed keys would share with their predecessors in
// sorted order. overhead is the extra size of an entry in an SSTable, so only the shared bytes
// beyond it count. The shard with the most keys stands for all shards of its table.
func (c *Cache) SharedKeyBytes(overhead int) (total int64) {
	for _, t := range c.tables {
		shards := slices.DeleteFunc(slices.Clone(t.shards), func(s *shard) bool { return s == nil })
		if len(shards) == 0 {
			continue
		}

		largest := slices.MaxFunc(shards, func(a, b *shard) int { return a.live - b.live })
		perKey := largest.sharedPerKey(c.flushed.Load(), overhead)
		for _, s := range shards {
			total += int64(perKey * float64(s.live))
		}
	}
	return total
}

// sharedPerKey estimates the bytes that a live key of the shard shares with its predecessor in
// sorted order, beyond the first overhead bytes. A flushed key counts as sharing nothing. The index
// is in the order of hashes, so its first slots are a random sample.
func (s *shard) sharedPerKey(flushed uint32, overhead int) float64 {
	var unflushed [][]byte
	live := 0
	for _, slot := range s.index[:min(len(s.index), sampledSlots)] {
		if slot == 0 {
			continue
		}
		e := s.arena.entry(uint32(slot))
		if e.tombstone() {
			continue
		}
		live++
		if e.generation() > flushed {
			unflushed = append(unflushed, e.key())
		}
	}

	slices.SortFunc(unflushed, bytes.Compare)
	shared := 0
	for i := 1; i < len(unflushed); i++ {
		shared += max(0, len(commonPrefix(unflushed[i-1], unflushed[i]))-overhead)
	}
	return float64(shared) / float64(max(live, 1))
}

// commonPrefix returns the longest prefix of a with which b begins.
func commonPrefix(a, b []byte) []byte {
	if bytes.HasPrefix(b, a) {
		return a
	}
	n := 0
	for n < len(b) && a[n] == b[n] {
		n++
	}
	return a[:n]
}
