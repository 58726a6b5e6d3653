package memtable

import (
	"cmp"
	"slices"
)

// A snapshot reads entries in the background, so a change to such an entry makes a copy. The old
// entry is garbage once the snapshot is stored. Rebuilding the shard would free it, but copies all
// live entries. This file lets a later copy reuse its memory instead. doc.go explains freezes and
// generations.

// A freeEntry is an entry that was replaced by a copy because a snapshot may be reading it. Once no
// snapshot does, a later copy reuses its memory. If entries of one size change all the time, the
// arena therefore needs room only for those entries, and for the copies that are made during one
// snapshot. A free entry of the wrong size is left to a rebuild. Of all entries of a key in an
// arena, exactly one is neither dead nor free.
type freeEntry struct{ ref, size uint32 }

// freeList holds the free entries of a shard, oldest first. Entries are taken from the front and
// appended at the end, so a snapshot keeps the list as it was.
type freeList struct {
	list []freeEntry
	// reusable is how many entries at the front of list were already free at the last freeze. The
	// snapshot of that freeze does not read them, but earlier snapshots may.
	reusable int
}

// mayReuse reports whether no snapshot reads the reusable free entries. They were freed before the
// last freeze, so that snapshot skips them. Earlier snapshots may read them and must be persisted.
func (c *Cache) mayReuse() bool {
	last := c.generation - 1
	return c.persisted.Load()+1 >= last
}

// reuse takes the oldest reusable free entry, and makes it a new entry for key with generation 0
// and a zeroed value of the given length. It returns ref 0 if there is no such entry, or if that
// entry has another size. The caller checks mayReuse first.
func (s *shard) reuse(key []byte, value int) (ref uint32, e entry) {
	if s.freed.reusable == 0 {
		return 0, nil
	}
	h := s.freed.list[0]
	s.freed = freeList{s.freed.list[1:], s.freed.reusable - 1}
	e = s.arena.entry(h.ref)[:h.size]
	if len(e) != entrySize(len(key), value) {
		e.kill() // it is left to a rebuild
		return 0, nil
	}
	if s.freed.reusable > 0 {
		s.prefetchEntry(s.freed.list[0].ref)
	}
	s.garbage -= len(e)
	clear(e)
	e.init(0, key, value)
	return h.ref, e
}

// walk calls f for the newest entry of each key, tombstones included, in memory order. It does not
// read free entries, which the owner may be reusing.
func (p frozenShard) walk(f func(ref uint32, e entry)) {
	skipped := slices.SortedFunc(slices.Values(p.freed), func(a, b freeEntry) int { return cmp.Compare(a.ref, b.ref) })
	for i, chunk := range p.chunks {
		at := 0
		if i == 0 {
			at = unit // ref 0 is never handed out
		}
		if i == len(p.chunks)-1 {
			chunk = chunk[:p.next]
		}
		for at+smallHeader <= len(chunk) {
			if len(skipped) > 0 && skipped[0].ref == refTo(i, at) {
				at, skipped = at+int(skipped[0].size), skipped[1:]
				continue
			}
			ref, e := refTo(i, at), entry(chunk[at:])
			if e.size() == 0 { // the unused end of the chunk
				break
			}
			at += e.size()
			if !e.dead() {
				f(ref, e)
			}
		}
	}
}
