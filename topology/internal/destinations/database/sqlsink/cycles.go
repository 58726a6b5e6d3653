package sqlsink

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// Changes that a constraint has refused are parked for a retry, and can wait for each other: two
// rows swap a unique value, or refer to each other. The topic may have no intermediate value that
// would resolve this.
//
// This file loosens such rows within one transaction. It sets the columns of their constraints to
// NULL, and deletes a row only if that does not help. It keeps the result only if each loosened row
// has got its change. So no query sees a loosened row, and a conflict that is not a cycle changes
// nothing.

// tangle writes parked changes that wait for each other. It is the second half of a search for
// cycles (search.go). The first half collects the parked changes and locks their partitions' offsets.
type tangle struct {
	*trial
	// clearable has the columns of each table that may be set to NULL for a moment.
	clearable map[*table][]int
}

// untangled is the result of a search.
type untangled struct {
	// left has the keys that still have changes, and deleted those whose rows were deleted for a moment.
	left, deleted []parkedKey
	// written counts the changes that are no longer parked.
	written int
}

// clearableColumns returns the columns of constraints that may be set to NULL for a moment. Such a
// column allows NULL and is not part of the key. Each upsert writes it, so the parked change will
// restore its value. No foreign key refers to it.
func clearableColumns(ctx context.Context, c *conn, t *table) (columns []int, _ error) {
	rows, err := c.query(ctx, t.dialect.constrainedQuery, t.name.Schema, t.name.Table)
	for i, column := range t.columns {
		isConstrained := slices.ContainsFunc(rows, func(r []string) bool { return r[0] == column.name })
		if isConstrained && column.always && !column.notNull && !slices.Contains(t.key, i) {
			columns = append(columns, i)
		}
	}
	return columns, err
}

// untangle writes the largest subset of keys that can be written together. To find that subset
// quickly, it deletes all their rows at once and rolls back. The final run deletes as few rows as
// it can.
//
// Each try runs under a savepoint. Keys that are still refused after a try are left out of the next
// one. Once a try succeeds for all remaining keys, it is kept if it has deleted no row. Otherwise
// it is repeated with sparing set, which is slower but deletes fewer rows.
func (x *tangle) untangle(ctx context.Context, keys []parkedKey) (untangled, error) {
	stuck, err := x.settle(ctx, keys)
	if err != nil {
		return untangled{}, err
	}

	for part, sparing := stuck, false; len(part) > 0 && !x.isLate(); {
		if err := x.conn.exec(ctx, "SAVEPOINT weir_cycles"); err != nil {
			return untangled{}, err
		}
		tried, err := x.loosen(ctx, part, sparing)
		if err != nil {
			return untangled{}, err
		}
		if len(tried.left) == 0 && (sparing || len(tried.deleted) == 0) {
			return untangled{left: without(stuck, part), deleted: tried.deleted}, nil
		}
		if err := x.conn.exec(ctx, "ROLLBACK TO SAVEPOINT weir_cycles"); err != nil {
			return untangled{}, err
		}

		part = without(part, tried.left)
		if len(tried.left) == 0 {
			sparing = true
			if part, err = x.waitingForOthers(ctx, part); err != nil {
				return untangled{}, err
			}
		}
	}
	return untangled{left: stuck}, nil
}

// waitingForOthers returns the keys whose change is still refused after only their own row has been
// deleted. A key that succeeds then is in no cycle: its delete has merely cascaded to the rows that
// it conflicts with. Writing it that way would lose those rows, so the try is rolled back and the
// key is left out.
func (x *tangle) waitingForOthers(ctx context.Context, keys []parkedKey) (waiting []parkedKey, _ error) {
	for i := 0; i < len(keys) && !x.isLate(); i++ {
		k := keys[i]
		refusal := x.conn.batch.fillFitting(k.table, []record.Record{tombstoneOf(k), newestOf(k)})
		if refusal == nil {
			var err error
			if refusal, err = x.try(ctx, k.table); err != nil {
				return nil, err
			}
		}
		if refusal != nil {
			waiting = append(waiting, k)
		} else if err := x.conn.exec(ctx, "ROLLBACK TO SAVEPOINT weir_cycles"); err != nil {
			return nil, err
		}
	}
	return waiting, nil
}

// loosen tries ever stronger measures to get the keys written, and retries the keys after each. It
// sets the columns of their constraints to NULL, then deletes their rows, and last replaces the
// rows of a table in one step. If sparing is true, it deletes one row at a time for half of the
// remaining time before it deletes all the others.
func (x *tangle) loosen(ctx context.Context, keys []parkedKey, sparing bool) (result untangled, err error) {
	left := keys
	if sparing { // deferred constraints may accept all changes together
		left, err = x.settle(ctx, left)
	}
	// The first pass only sets the columns to NULL in the stored rows: after batch.clear, a tombstone
	// does that and deletes nothing. The second pass writes the newest changes with NULL in those
	// columns, which also inserts rows that do not exist yet.
	for _, recordOf := range []func(parkedKey) record.Record{tombstoneOf, newestOf} {
		clearable := slices.DeleteFunc(slices.Clone(left), func(k parkedKey) bool { return x.clearable[k.table] == nil })
		if err == nil && len(clearable) > 0 {
			err = x.tryEach(ctx, clearable, recordOf, func(t *table, b *batch) { b.clear(x.clearable[t]) })
			if err == nil {
				left, err = x.settle(ctx, left)
			}
		}
	}

	if sparing && err == nil {
		left, result.deleted, err = newTrial(x.conn, time.Until(x.deadline)/2).deleteOneByOne(ctx, left)
	}

	if err == nil && len(left) > 0 {
		rest := deletable(left, nil)
		result.deleted = append(result.deleted, rest...)
		left, err = x.settleWithout(ctx, left, rest)
	}
	if err == nil && len(left) > 0 {
		left, err = x.replace(ctx, left)
	}
	result.left = left
	return result, err
}

// deleteOneByOne deletes one row at a time, the victim, and retries keys, until no further delete
// helps. It prefers a victim whose change wants a unique value that another row holds. It returns
// the keys that still have changes, and those whose rows it has deleted and written again.
func (x *trial) deleteOneByOne(ctx context.Context, keys []parkedKey) (left, deleted []parkedKey, _ error) {
	var inVain []parkedKey
	for left = keys; !x.isLate(); {
		victims := deletable(left, inVain)
		if len(victims) == 0 {
			break
		}
		victim := victims[max(0, slices.IndexFunc(victims, wantsTakenValue))]
		after, helped, err := x.tryVictim(ctx, left, victim)
		switch {
		case err != nil:
			return nil, nil, err
		case helped:
			left, deleted, inVain = after, append(deleted, victim), nil
		default:
			inVain = append(inVain, victim)
		}
	}
	return left, deleted, nil
}

// tryVictim deletes a row and settles keys. It rolls back unless that has written the victim's own
// change, because a row that only waits for a cycle needs no delete.
func (x *trial) tryVictim(
	ctx context.Context, keys []parkedKey, victim parkedKey,
) (left []parkedKey, helped bool, err error) {
	if err := x.conn.exec(ctx, "SAVEPOINT weir_victim"); err != nil {
		return nil, false, err
	}
	if left, err = x.settleWithout(ctx, keys, []parkedKey{victim}); err != nil {
		return nil, false, err
	}

	helped = !slices.ContainsFunc(left, func(k parkedKey) bool { return k.id() == victim.id() })
	if !helped {
		if err := x.conn.exec(ctx, "ROLLBACK TO SAVEPOINT weir_victim"); err != nil {
			return nil, false, err
		}
	}
	return left, helped, x.conn.exec(ctx, "RELEASE SAVEPOINT weir_victim")
}

// replace handles rows that want each other's unique values, and cannot be deleted because other
// rows refer to them. It deletes all such rows of a table and inserts them again as one step, so
// that foreign keys need to hold only afterwards (batch.replaces). A single row gains nothing from
// that, and is skipped. replace then settles keys, and returns those that are left.
func (x *tangle) replace(ctx context.Context, keys []parkedKey) ([]parkedKey, error) {
	replaced := false
	wanting := slices.DeleteFunc(deletable(keys, nil), func(k parkedKey) bool { return !wantsTakenValue(k) })
	for t, records := range byTable(wanting, newestOf) {
		rows := &x.conn.batch
		if len(records) < 2 || rows.fillFitting(t, records) != nil {
			continue
		}
		rows.clear(x.clearable[t])
		rows.replaces = true
		refusal, err := x.try(ctx, t)
		if err != nil {
			return nil, err
		}
		replaced = replaced || refusal == nil
	}
	if !replaced {
		return keys, nil
	}
	return x.settle(ctx, keys)
}

// byTable yields each table with a record for each of its keys. The keys of a table must be
// adjacent.
func byTable(keys []parkedKey, recordOf func(parkedKey) record.Record) iter.Seq2[*table, []record.Record] {
	return func(yield func(*table, []record.Record) bool) {
		for rest := keys; len(rest) > 0; {
			t := rest[0].table
			var records []record.Record
			for ; len(rest) > 0 && rest[0].table == t; rest = rest[1:] {
				records = append(records, recordOf(rest[0]))
			}
			if !yield(t, records) {
				return
			}
		}
	}
}

// settleWithout deletes the rows of victims, settles keys, and returns those that are left. If a
// victim waits for a unique value, its delete is marked as temporary (batch.returns). MySQL can
// then keep the rows that refer to the victim by a foreign key.
func (x *trial) settleWithout(ctx context.Context, keys, victims []parkedKey) ([]parkedKey, error) {
	for _, wanting := range []bool{true, false} {
		part := slices.DeleteFunc(slices.Clone(victims), func(k parkedKey) bool { return wantsTakenValue(k) != wanting })
		if err := x.tryEach(ctx, part, tombstoneOf, func(_ *table, b *batch) { b.returns = wanting }); err != nil {
			return nil, err
		}
	}
	return x.settle(ctx, keys)
}

// tryEach tries a record for each key, and goes on after a refusal. recordOf makes the record, and
// adjust changes each batch before it is written.
func (x *trial) tryEach(
	ctx context.Context, keys []parkedKey, recordOf func(parkedKey) record.Record, adjust func(*table, *batch),
) error {
	for t, records := range byTable(keys, recordOf) {
		for x.window = len(records); len(records) > 0 && !x.isLate(); {
			n, _, err := x.step(ctx, t, records, func(b *batch) { adjust(t, b) })
			if err != nil {
				return err
			}
			records = records[max(1, n):]
		}
	}
	return nil
}

func tombstoneOf(k parkedKey) record.Record { return record.Record{Key: k.newest().Key} }

func newestOf(k parkedKey) record.Record { return *k.newest() }

// wantsTakenValue reports whether the key was last refused because another row holds one of its
// unique values.
func wantsTakenValue(k parkedKey) bool { return k.table.dialect.classify(k.cause) == takenValue }

// deletable returns the keys whose rows may be deleted for a moment, because their newest change is
// an upsert that brings the row back. It leaves out the keys in spared.
func deletable(keys, spared []parkedKey) []parkedKey {
	return slices.DeleteFunc(without(keys, spared), func(k parkedKey) bool { return k.newest().Value == nil })
}

// keyID identifies a parked key within a search, by its table and the place of its newest change.
type keyID struct {
	table *table
	place
}

func (k parkedKey) id() keyID { return keyID{k.table, place{k.partition, k.newest().Offset}} }

func indexOfKeys(keys []parkedKey) map[keyID]parkedKey {
	index := make(map[keyID]parkedKey, len(keys))
	for _, k := range keys {
		index[k.id()] = k
	}
	return index
}

// without returns the keys that are not among others.
func without(keys, others []parkedKey) []parkedKey {
	index := indexOfKeys(others)
	return slices.DeleteFunc(slices.Clone(keys), func(k parkedKey) bool { return index[k.id()].table != nil })
}
