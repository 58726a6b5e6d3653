package statestore

import (
	"cmp"
	"slices"
)

// A hole is an entry that was replaced by a copy because a snapshot may be reading it. Once that is over, a later copy goes there. So entries of one size
// that change all the time take what they have, plus what changes during one snapshot. Where sizes differ only some holes fit, and the others wait for a rebuild.
//
// Of all entries of a key in an arena, one is neither dead nor a hole.
type hole struct{ ref, size uint32 }

// holes are those of a shard, the oldest first. They are taken from the front and added behind, so a snapshot keeps the list as it was.
type holes struct {
	list []hole
	// ripe is how many were there at the last freeze. The snapshot of that freeze does not read them, but those before may.
	ripe int
}

// mayFill says whether no snapshot reads ripe holes. They were made before the last freeze, so its snapshot has them in its list and steps over them. Earlier
// snapshots may have them as entries: those must be persisted.
func (s *Store) mayFill() bool {
	last := s.generation - 1
	return s.persisted.Load()+1 >= last
}

// fill makes an entry of no generation yet in the oldest ripe hole, or returns ref 0. See mayFill for when.
func (s *shard) fill(key []byte, value int) (ref uint32, e entry) {
	if s.holes.ripe == 0 {
		return 0, nil
	}
	h := s.holes.list[0]
	s.holes = holes{s.holes.list[1:], s.holes.ripe - 1}
	e = s.arena.entry(h.ref)[:h.size]
	if len(e) != entrySize(len(key), value) {
		e.kill() // it is left to a rebuild
		return 0, nil
	}
	if s.holes.ripe > 0 {
		s.ask(s.holes.list[0].ref)
	}
	s.garbage -= len(e)
	clear(e)
	e.init(0, key, value)
	return h.ref, e
}

// walk calls f for the newest entry of each key, tombstones included, in the order in which they lie. It does not look into holes, which the owner may be filling.
func (p part) walk(f func(ref uint32, e entry)) {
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
			ref, e := refTo(i, at), entry(chunk[at:])
			if e.size() == 0 { // what the chunk had left
				break
			}
			if at += e.size(); !e.dead() {
				f(ref, e)
			}
		}
	}
}
