package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/remote/destination/readback"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/verification"
)

// weir verify compares the table with its topic while the writers go on. A writer commits its cursor
// together with its rows, so one snapshot of the database has a table and the offsets of the topic
// for which that table stands. The comparison has four steps:
//
//  1. It reads the cursors and all rows in one read-only transaction (compare_snapshot.go).
//  2. It reads the topic, and finds the last record of each key before the cursors (compare_topic.go).
//  3. It converts those records as a writer does, and then to the texts that the database would
//     return for them (rowReader). Rounding, padding and time zones so cause no difference.
//  4. It sorts the actual and the expected rows by key, and compares them (compare_rows.go).
//
// Both sorts spill to disk, so the memory does not depend on the size of the table. The database
// never orders or matches keys, so its collations do not matter.
//
// A key is changing if it has a record that the snapshot lacks: an undelivered or parked one, or
// the one that must follow a provisional tombstone. Such a key is never reported. Compaction may
// have removed the record that its row stands for, and the newer record will replace the row anyway.

// values has the text of each compared column of a row. An element is nil for NULL.
type values [][]byte

// rowReader reads rows in a normal form, in which equal values have equal texts.
type rowReader interface {
	// beginSnapshot starts a read-only transaction whose statements all see the same data, and have
	// no time limit. Closing the session ends it.
	beginSnapshot(ctx context.Context, t *table) error
	// readRows visits all rows of the table. A row is valid only during its visit.
	readRows(ctx context.Context, t *table, columns []int, visit func(values) error) error
	// asStored returns the rows that readRows would find if the changes of b were written. It
	// writes nothing. It returns errUnstorable if the type of a column refuses one of the values.
	asStored(ctx context.Context, t *table, columns []int, b *batch, changes []change) ([]values, error)
}

var errUnstorable = errors.New("the type of a column refuses the value")

// progressGap is the least time between two lines of progress.
const progressGap = 3 * time.Second

// tableComparison is one call of Sink.Compare.
type tableComparison struct {
	sink    *Sink
	log     sqltable.WholeLog
	options sqltable.CompareOptions
	result  *verification.Output
	table   *table
	// columns are the compared columns. The first ones are those of the key.
	columns []int
	// clearable is true for each column of the table that a writer sets to NULL if a record lacks its field.
	clearable []bool
	// hasMovedKeys is true if a Kafka key has records in several partitions.
	hasMovedKeys bool
	// due is the extent of the topic at the start of the comparison.
	due      []sqltable.Span
	snapshot snapshot
	// rows has the actual and the expected rows.
	rows *spill.Sorter
	// appends replaces rows for a table without a key; see compare_appends.go.
	appends *readback.Comparison
	// encoded is scratch memory for one of those rows.
	encoded []byte
	// repair is nil unless differences are repaired.
	repair *tableRepair
	// only, unless it is nil, selects the Kafka keys whose differences count.
	only func(key []byte) bool
	// told is the time of the last line of progress.
	told time.Time
}

var _ sqltable.Comparer = (*Sink)(nil)

// Compare implements sqltable.Comparer.
func (s *Sink) Compare(
	ctx context.Context, log sqltable.WholeLog, o sqltable.CompareOptions, result *verification.Output,
) (err error) {
	c := &tableComparison{
		sink: s, log: log, options: o, result: result, rows: spill.NewSorter(o.Dir), told: time.Now(),
	}
	if err := s.use(ctx, ctx, c.open); err != nil {
		return err
	}
	if c.due, err = log.Spans(ctx); err != nil {
		return err
	}
	if result.Compared, err = c.awaitWriters(ctx); err != nil {
		return err
	}
	if len(c.table.key) == 0 {
		return c.compareAppends(ctx)
	}
	if err := c.readBoth(ctx); err != nil {
		return err
	}

	if o.Repair {
		c.repair = newTableRepair(c)
	}
	if err := c.compareRows(ctx); err != nil {
		return err
	}
	c.explain()
	if c.repair == nil {
		return nil
	}
	if err := c.repair.finish(ctx); err != nil {
		return err
	}
	return c.repair.readBack(ctx)
}

// readBoth adds the actual and the expected rows to c.rows.
func (c *tableComparison) readBoth(ctx context.Context) error {
	if err := c.readSnapshot(ctx); err != nil {
		return err
	}
	return c.readTopic(ctx)
}

// open describes the table, and chooses the columns to compare. Unlike a writer, it creates nothing.
func (c *tableComparison) open(ctx context.Context, conn *conn) error {
	t, err := readTable(ctx, conn, c.sink.target)
	if err != nil {
		return err
	}
	if err := t.check(); err != nil {
		return err
	}

	c.table, c.columns = t, slices.Clone(t.key)
	for i := range t.columns {
		column := &t.columns[i]
		// Somebody else may fill a column for which a record has no field. That is usual for the rows
		// from before the pipeline had that field.
		c.clearable = append(c.clearable, column.always && column.known)
		column.always = false
		if !column.generated && (column.known || t.target.Open) && !slices.Contains(t.key, i) {
			c.columns = append(c.columns, i)
		}
	}

	// An old record may have a field that the pipeline has lost since. Its column is no longer the job's.
	if !t.target.Open {
		isOthers := func(_ string, i int) bool { return !t.columns[i].known }
		maps.DeleteFunc(t.byName, isOthers)
		maps.DeleteFunc(t.byFolded, isOthers)
		c.table = t.droppingOtherFields()
	}
	return nil
}

// droppingOtherFields returns a copy of t that drops a field without a column, instead of refusing its record.
func (t *table) droppingOtherFields() *table {
	lenient, target := *t, *t.target
	target.Declared = true
	lenient.target = &target
	return &lenient
}

// doubt returns why a right row can look as if it had the fault f, or "". Such a row is not repaired.
// want is nil for a foreign row.
func (c *tableComparison) doubt(f verification.Fault, want *comparedRow) string {
	switch other := c.snapshot.otherTopic; {
	case other != "":
		return "topic " + other + " also writes the table; if no job writes that topic any more, " +
			"weir retire removes its offsets"
	// Compaction removes the tombstone in the new partition, and keeps the row in the old one. So any
	// row that the table lacks may be outdated, although its key shows no move.
	case c.hasMovedKeys && (f == verification.Missing || f == verification.Merged || want != nil && want.is(movedRow)):
		return "keys have moved between the partitions of the topic, so it may have outdated rows; " +
			"only a table with a new topic can be compared"
	}
	return ""
}

// explain adds what limits the meaning of the counts.
func (c *tableComparison) explain() {
	r := c.result
	if slices.ContainsFunc(c.due, func(s sqltable.Span) bool { return s.From > 0 }) {
		r.DropForeign()
		r.Skip("Kafka has deleted the first records of the topic, so the rows that only those have written " +
			"cannot be compared")
	}

	if c.table.hasTriggers && r.Repairable() {
		r.Notes = append(r.Notes, "the table has triggers, which may have changed these rows")
	}
	if c.table.rowSecurity && r.Missing > 0 {
		r.Notes = append(r.Notes, "the table has row-level security, which may hide the missing rows")
	}
	if c.table.hasRejects() && r.Repairable() {
		rejects := c.table.target.Rejects.String()
		r.Notes = append(r.Notes, "if the table has refused a record, "+rejects+" has the reason")
	}
}

// tell shows a line of progress, unless the last one is recent.
func (c *tableComparison) tell(format string, count int64) {
	if time.Since(c.told) >= progressGap {
		c.told = time.Now()
		c.options.Progress(c.result.Label() + ": " + fmt.Sprintf(format, count))
	}
}
