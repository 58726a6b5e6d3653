package memtable

import (
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// A value that grows gets spare capacity: at most its length divided by spareShare, and at most
// maxSpare bytes.
const spareShare, maxSpare = 3, 1024

// spareFor returns the most spare capacity for a key and a value of the given lengths.
func spareFor(key, value int) int {
	return max(0, min(value/spareShare, maxSpare, layout.MaxEntry-key-value))
}

// Splice replaces the bytes [from, to) of an existing value with a copy of insert, which must not be
// memory of the table. It works in place unless a snapshot reads the value or its entry is too small.
//
// If a value outgrows its entry and has already been changed in this generation, it probably keeps
// growing. Its new entry therefore gets spare capacity, unless this one change adds over a third of
// the new length (spareShare). That capacity counts as memory of the cache. A rebuild removes it,
// except from the values that got their entries most recently (see shard.rebuild).
func (t *Table) Splice(group record.KeyGroup, key []byte, from, to int, insert []byte) error {
	s, err := t.writable(group)
	if err != nil {
		return err
	}
	place, hash, ref := t.locate(s, key)
	if ref == 0 && s.coldKeys.exist() {
		if _, _, err := t.load(s, place, hash, group, key); err != nil {
			return err
		}
		place, ref = s.find(hash, key)
	}
	if ref == 0 || s.arena.entry(ref).tombstone() {
		return fmt.Errorf("%s: cannot change a part of a value that does not exist", t)
	}
	t.cache.touch(s, place)
	e := s.arena.entry(ref)
	old := e.value()
	if from < 0 || from > to || to > len(old) {
		return fmt.Errorf("%s: cannot replace the bytes %d to %d of a value of %d bytes", t, from, to, len(old))
	}
	size := len(old) - (to - from) + len(insert)
	// free is true if no snapshot reads the entry.
	if free := t.cache.mayChange(s, ref, e.generation()); free && size <= e.room() {
		t.markDirty(s, ref, e)
	} else {
		if e.generation() == t.cache.generation {
			e, err = t.outgrow(s, place, hash, size, size-len(old))
		} else {
			// Table.update is not used here. It would call mayChange again. If the snapshot that
			// reads the entry has ended since the call above, update could reuse the entry and zero
			// the old value, which is still to be copied below.
			e, err = t.relocate(s, place, hash, size, free)
		}
		if err != nil {
			return err
		}
		copy(e.value(), old[:from])
	}
	e.resize(size)
	copy(e.value()[from+len(insert):], old[to:])
	copy(e.value()[from:], insert)
	return nil
}
