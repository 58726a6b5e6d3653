package sqlsink

import (
	"encoding/binary"
	"iter"
	"slices"
)

// grouping tells which changes may share a statement, so that the table still ends as if each
// change had its own. A greater value is stricter.
type grouping uint8

const (
	// byKey writes only the net effect on each key. It is for tables in which no row depends on another.
	byKey grouping = iota
	// inOrder writes every change, and puts consecutive upserts of different keys into one statement.
	// That suffices for unique indexes and BEFORE triggers, which the server handles row by row even
	// within a statement.
	inOrder
	// byRow gives each change a statement. In PostgreSQL, foreign keys, deferrable constraints and
	// AFTER triggers act only at the end of a statement, where they would see later changes.
	byRow
)

// groups yields the changes of each statement. A group has either only tombstones or none.
func (b *batch) groups(t *table, g grouping, changes []change) iter.Seq[[]change] {
	switch g {
	case byKey:
		return slices.Values(b.netEffect(t, changes))
	case inOrder:
		return b.consecutive(t, changes)
	default:
		return slices.Chunk(changes, 1)
	}
}

// consecutive groups consecutive upserts. Each tombstone is a group of its own, because a DELETE
// visits its rows in any order. If the database's upsert can change a row only once, a group also
// ends before a key that it already has.
func (b *batch) consecutive(t *table, changes []change) iter.Seq[[]change] {
	return func(yield func([]change) bool) {
		lastIndex := make(map[string]int, len(changes))
		var key []byte
		start := 0
		for i, c := range changes {
			key = b.appendKey(key[:0], t, c)
			last, seen := lastIndex[string(key)]
			lastIndex[string(key)] = i
			isRepeated := seen && last >= start && !t.dialect.repeatsKeys

			if i > start && (c.tombstone || changes[start].tombstone || isRepeated) {
				if !yield(changes[start:i]) {
					return
				}
				start = i
			}
		}
		yield(changes[start:])
	}
}

// netEffect returns a group of all tombstones, and then one of the last value of each key whose
// last change is no tombstone. A tombstone is kept even if a value of its key follows, because
// deleting the row resets the columns that the sink does not write.
func (b *batch) netEffect(t *table, changes []change) [][]change {
	seen := make(map[string]bool, len(changes))
	var deletes, upserts []change
	var key []byte
	for _, c := range slices.Backward(changes) {
		key = b.appendKey(key[:0], t, c)
		if c.tombstone {
			deletes = append(deletes, c)
		} else if !seen[string(key)] {
			upserts = append(upserts, c)
		}
		seen[string(key)] = true
	}

	slices.Reverse(upserts)
	return slices.DeleteFunc([][]change{deletes, upserts}, func(group []change) bool { return len(group) == 0 })
}

// appendKey appends a text that identifies the row of a change.
func (b *batch) appendKey(dst []byte, t *table, c change) []byte {
	for _, i := range t.key {
		text := b.textOf(b.cells[c.row+i])
		dst = binary.AppendUvarint(dst, uint64(len(text)))
		dst = append(dst, text...)
	}
	return dst
}
