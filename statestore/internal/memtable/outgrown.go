package memtable

// A value that grows, such as a list, must move to a larger entry from time to time. Such values
// pass through the same sizes, so the entry that one value has outgrown soon fits another. Without
// that reuse most of a shard's memory, its arena, would be dead entries, and the rebuilds that
// collect those would copy the live ones again and again.
//
// Only entries of the current generation, written since the last barrier, are reused, because no
// snapshot reads those. Such an entry keeps its size and its place in the list of changed entries.

// maxOutgrown limits the outgrown entries that a shard remembers. The others are left to a rebuild.
const maxOutgrown = 16

// noteOutgrown remembers a dead entry of the current generation, and may forget the oldest one.
func (s *shard) noteOutgrown(ref uint32, size int) {
	if len(s.outgrown) == maxOutgrown {
		s.forgetOutgrown(0)
	}
	s.outgrown = append(s.outgrown, freeEntry{ref, uint32(size)})
}

func (s *shard) forgetOutgrown(i int) { s.outgrown = append(s.outgrown[:i], s.outgrown[i+1:]...) }

// takeOutgrown gives key the largest outgrown entry whose room for a value is between least and
// most bytes. It returns ref 0 if there is none. The value is not cleared. generation is the
// current one. The entry has it too, but reading it there would wait for a miss of the CPU cache.
func (s *shard) takeOutgrown(generation uint32, key []byte, least, most int) (ref uint32, e entry) {
	best, size, limit := -1, entrySize(len(key), least)-1, entrySize(len(key), most)
	for i, free := range s.outgrown {
		if int(free.size) > size && int(free.size) <= limit {
			best, size = i, int(free.size)
		}
	}
	if best < 0 {
		return 0, nil
	}

	room := size - smallHeader - len(key)
	if !isSmall(len(key), room) {
		room = size - wideHeader - len(key)
	}
	// An entry has a small or a wide header, depending on the lengths of its key and value. With
	// this key, neither kind fills the outgrown entry exactly.
	if entrySize(len(key), room) != size {
		return 0, nil
	}

	ref = s.outgrown[best].ref
	s.forgetOutgrown(best)
	s.garbage -= size
	e = s.arena.entry(ref)
	e.init(generation, key, room)
	return ref, e
}

// outgrow gives the key at place a larger entry. Its old entry is of the current generation, and
// its value grows by growth bytes to a length of size. The old value stays readable until the next
// call. outgrow reuses an outgrown entry if one fits. Otherwise it allocates one with spare
// capacity (splice.go). It adds no spare capacity if growth exceeds size divided by spareShare,
// because the spare capacity could not hold the same growth again.
func (t *Table) outgrow(s *shard, place int, hash uint32, size, growth int) (fresh entry, err error) {
	ref := uint32(s.index[place])
	old := s.arena.entry(ref)
	spare := spareFor(len(old.key()), size)

	to, fresh := s.takeOutgrown(t.cache.generation, old.key(), size, size+spare)
	if to != 0 {
		old.kill()
		s.garbage += old.size()
		t.cache.dirtyBytes += fresh.size() - old.size()
		s.set(place, hash, to, t.cache.persisted.Load())
	} else {
		if spareShare*growth > size {
			spare = 0
		}
		if fresh, err = t.relocate(s, place, hash, size+spare, true); err != nil {
			return nil, err
		}
	}

	s.noteOutgrown(ref, old.size())
	return fresh, nil
}
