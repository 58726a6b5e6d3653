package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
)

// A sink with ON CONFLICT DO NOTHING (Spec.KeepsRows) only inserts. It skips a tombstone, and a
// record for which a unique index already has a row. The records of a partition are inserted in
// order, so the first one of a key wins. For that reason the sink parks nothing: a later record of
// the key would overtake the parked one.
//
// Only a value of the record makes a conflict. If the server generates an ID that is in use, or a
// trigger violates a unique index of another table, that is an error as in any other sink.

// conflictIndex is a unique index through which a record can meet an existing row.
type conflictIndex struct {
	// needs has the columns that a record must write, for a violation to count as a conflict.
	needs []int
	// schema, name and target are set only for PostgreSQL. target selects the index in an ON CONFLICT
	// clause, and is empty if the server does not allow that.
	schema, name, target string
}

// conflictIndexes returns the indexes that count for the records which write the given columns.
func (t *table) conflictIndexes(written []int) []conflictIndex {
	isUnwritten := func(i int) bool { return !slices.Contains(written, i) }
	return slices.DeleteFunc(slices.Clone(t.unique), func(index conflictIndex) bool {
		return slices.ContainsFunc(index.needs, isUnwritten)
	})
}

// mayConflict reports whether a record can have a conflict at all.
func (t *table) mayConflict() bool {
	var writable []int
	for i, c := range t.columns {
		if !c.generated && (c.known || c.always) {
			writable = append(writable, i)
		}
	}
	return len(t.conflictIndexes(writable)) > 0
}

var errNoConflicts = errors.New("no unique index is on the columns that the sink writes, so it cannot tell that " +
	"a row exists; add one, or remove ON CONFLICT DO NOTHING (on_conflict in YAML)")

// errConflict means that an insert has failed, and that an existing row may be the cause. If the
// insert had a single row, that is certain.
var errConflict = errors.New("a row exists already")

// insertNew passes changes to insert, which returns the number of rows that it has added. After
// errConflict, insertNew undoes that call and halves the changes, until the conflicting one is alone.
// It counts the changes that have added no row in b.leftAlone.
func (b *batch) insertNew(ctx context.Context, c session, changes []change, insert func([]change) (int, error)) error {
	const release = "RELEASE SAVEPOINT weir_insert"
	if err := c.exec(ctx, "SAVEPOINT weir_insert"); err != nil {
		return err
	}
	added, err := insert(changes)
	if err == nil {
		b.leftAlone += len(changes) - added
		return c.exec(ctx, release)
	}
	if !errors.Is(err, errConflict) {
		return err
	}

	if err := c.exec(ctx, "ROLLBACK TO SAVEPOINT weir_insert"); err != nil {
		return err
	}
	if err := c.exec(ctx, release); err != nil {
		return err
	}
	half := len(changes) / 2
	if half == 0 {
		b.leftAlone++
		return nil
	}
	if err := b.insertNew(ctx, c, changes[:half], insert); err != nil {
		return err
	}
	return b.insertNew(ctx, c, changes[half:], insert)
}

// keptSuffix names a row of weir_offsets, TOPIC@kept.1 for partition 0. The row tells that a sink has
// delivered the topic with ON CONFLICT DO NOTHING, or with the user's SQL. This is a stored format, whose
// version is the digit.
//
// The records that were left alone stay in the topic. If an edit or a rollback removes the clause,
// a writer that lags, a repair or a redrive would apply them to rows that the job has never written.
// So none of these upserts while the row exists. It is beside the offsets, because it must outlast a
// return to an earlier checkpoint.
const keptSuffix = "@kept.1"

// markKept stores the row of keptSuffix for the topic of p.
func (o offsets) markKept(ctx context.Context, p record.Position, partitions int) error {
	o.topic += keptSuffix
	_, err := o.start(ctx, record.Position{TopicID: p.TopicID, LeaderEpoch: -1}, partitions)
	return err
}

// checkNotKept returns an error if the sink of t upserts, and the topic has the row of keptSuffix.
func (o offsets) checkNotKept(ctx context.Context, t *table) error {
	if !t.target.Upserts() {
		return nil
	}
	marked, err := hasAny(o.query(ctx, "SELECT 1 FROM "+o.name()+o.ofPartition(), o.topic+keptSuffix, 0))
	if err != nil || !marked {
		return err
	}
	return fmt.Errorf("topic %s has records that were not to replace the existing rows of table %s, but the sink "+
		"would now overwrite and delete those rows; to keep them, restore ON CONFLICT DO NOTHING "+
		"(%s.on_conflict: nothing), DO UPDATE or the sink's statement; "+
		"to let only new results replace rows, give the sink a new topic; "+
		"to let a rebuild overwrite edited rows too, with the records that were skipped, run: "+
		"DELETE FROM %s WHERE table_name = %s AND topic = %s",
		o.topic, o.of, t.dialect.section, o.shownName(), o.literal(o.of.Table), o.literal(o.topic+keptSuffix))
}
