package statestore

import (
	"cmp"
	"slices"
)

// A hole is an entry of an earlier generation that was replaced, as a rule because a snapshot was reading it. Once that is over, the next copy of its size
// goes there. So a state that changes all the time stays as large as it is, plus what changes during one snapshot, and is never rebuilt for that.
//
// Of all entries of a key in an arena, one is neither dead nor a hole.
type hole struct{ ref, size uint32 }

// holes are those of a shard, the oldest first. They are taken from the front and added behind, so a snapshot keeps the list as it was.
type holes struct {
	list []hole
	// ripe is how many were there at the last freeze. The snapshot of that freeze does not read them, but those before may.
	ripe int
}

// fill returns the oldest hole for an entry of so many bytes, zeroed, or ref 0. No snapshot but the last may be pending.
func (s *shard) fill(size int) (ref uint32, b []byte) {
	if s.holes.ripe == 0 {
		return 0, nil
	}
	h := s.holes.list[0]
	s.holes = holes{s.holes.list[1:], s.holes.ripe - 1}
	e := s.arena.entry(h.ref)
	if int(h.size) != size {
		e.kill() // it is left to a rebuild
		return 0, nil
	}
	if s.holes.ripe > 0 {
		s.ask(s.holes.list[0].ref)
	}
	s.garbage -= size
	clear(e[:size])
	return h.ref, e[:size]
}

// walk calls f for the newest entry of each key, tombstones included, in the order in which they lie. It does not look into holes, which the owner may be filling.
func (p part) walk(f func(entry)) {
	skipped := slices.SortedFunc(slices.Values(p.holes), func(a, b hole) int { return cmp.Compare(a.ref, b.ref) })
	for i, chunk := range p.chunks {
		at := 0
		if i == 0 {
			at = unit
		}
		if i == len(p.chunks)-1 {
			chunk = chunk[:p.next]
		}
		for at+smallHeader <= len(chunk) {
			if len(skipped) > 0 && skipped[0].ref == refTo(i, at) {
				at, skipped = at+int(skipped[0].size), skipped[1:]
				continue
			}
			e := entry(chunk[at:])
			if e.size() == 0 { // what the chunk had left
				break
			}
			if at += e.size(); !e.dead() {
				f(e)
			}
		}
	}
}
