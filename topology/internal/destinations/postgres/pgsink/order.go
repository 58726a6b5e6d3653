package pgsink

import (
	"context"
	"iter"
	"slices"
)

// grouping tells which changes may share a statement, so that the table still ends as if each
// change had its own. A greater value is stricter.
type grouping uint8

const (
	// byKey writes only the net effect on each key. No row depends on another.
	byKey grouping = iota
	// inOrder writes every change, and joins consecutive upserts of different keys. PostgreSQL
	// checks unique indexes and runs BEFORE triggers row by row.
	inOrder
	// byRow gives each change a statement. Foreign keys, deferrable constraints and AFTER triggers
	// act only at the end of a statement, where they would see later changes.
	byRow
)

// treeOfTable begins a query about the table $1 and its partitions.
const treeOfTable = `WITH tree(id) AS (
	SELECT $1::regclass UNION SELECT relid FROM pg_partition_tree($1::regclass)
)`

// dependenciesQuery finds the ways in which rows of a table or of its partitions affect each other.
// In tgtype, 1 is FOR EACH ROW and 2 is BEFORE.
const dependenciesQuery = treeOfTable + `
SELECT EXISTS (SELECT FROM pg_constraint JOIN tree ON confrelid = id),
	EXISTS (SELECT FROM pg_constraint JOIN tree ON conrelid = id WHERE contype = 'f'),
	EXISTS (SELECT FROM pg_index JOIN tree ON indrelid = id WHERE indisunique OR indisexclusion
		GROUP BY id HAVING count(*) > 1),
	EXISTS (SELECT FROM pg_trigger JOIN tree ON tgrelid = id WHERE NOT tgisinternal),
	EXISTS (SELECT FROM pg_trigger JOIN tree ON tgrelid = id WHERE NOT tgisinternal AND tgtype & 3 = 1)
		OR EXISTS (SELECT FROM pg_index JOIN tree ON indrelid = id WHERE NOT indimmediate)
		OR EXISTS (SELECT FROM pg_rewrite JOIN tree ON ev_class = id)`

// readDependencies sets t.grouping and t.hasTriggers.
func (t *table) readDependencies(ctx context.Context, c *conn) error {
	rows, err := c.query(ctx, dependenciesQuery, t.name)
	if err != nil {
		return err
	}

	found := rows[0]
	isReferenced := found[0] == "t"
	references := found[1] == "t"
	hasOtherUnique := found[2] == "t"
	t.hasTriggers = found[3] == "t"
	actsAtStatementEnd := found[4] == "t"

	switch {
	case actsAtStatementEnd, isReferenced && (references || hasOtherUnique):
		t.grouping = byRow
	case isReferenced, hasOtherUnique, t.hasTriggers:
		t.grouping = inOrder
	}
	return nil
}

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

// consecutive leaves each tombstone alone, because a DELETE visits its rows in any order. It ends a
// group before a repeated key, because a statement can change a row only once.
func (b *batch) consecutive(t *table, changes []change) iter.Seq[[]change] {
	return func(yield func([]change) bool) {
		lastIndex := make(map[string]int, len(changes))
		var key []byte
		start := 0
		for i, c := range changes {
			key = b.appendKey(key[:0], t, c)
			last, seen := lastIndex[string(key)]
			lastIndex[string(key)] = i

			if i > start && (c.tombstone || changes[start].tombstone || seen && last >= start) {
				if !yield(changes[start:i]) {
					return
				}
				start = i
			}
		}
		yield(changes[start:])
	}
}

// netEffect returns a group of all tombstones, and then one of the last value of each key. An
// earlier tombstone still deletes the row, which resets the columns that the sink does not write.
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
		dst = append(dst, b.textOf(b.cells[c.row+i])...)
		dst = append(dst, 0) // no text has a NUL
	}
	return dst
}
