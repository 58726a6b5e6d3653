package sqlsink

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/remote/destination/readback"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
)

// A table without a key has a row for each record before its cursors. It is compared with its topic
// in the steps of compare.go, except that no record replaces another, and that the rows are a multiset.

// earlierRow marks the row of a record from before the compared period.
const earlierRow byte = 1 << 7

// compareAppends compares a table without a key, once the writers have caught up.
func (c *tableComparison) compareAppends(ctx context.Context) (err error) {
	if c.appends, err = readback.Open(ctx, c.log, c.options, c.result); err != nil {
		return err
	}
	defer c.appends.Close()
	if err := c.dropUnwrittenColumns(ctx); err != nil {
		return err
	}
	if len(c.columns) == 0 {
		c.result.Skip("the records do not all have a field for any column")
		return nil
	}
	if err := c.readSnapshot(ctx); err != nil {
		return err
	}
	if err := c.expectAppends(ctx); err != nil {
		return err
	}

	c.appends.NoteUndatedRows()
	err = c.appends.Finish(ctx)
	c.explainAppends()
	return err
}

func (c *tableComparison) takenOffsets() (offsets []int64) {
	for _, at := range c.snapshot.cursors {
		offsets = append(offsets, at.taken)
	}
	return offsets
}

// dropUnwrittenColumns takes the columns out of the comparison that no record has a field for, and those
// that have their default in some rows. A clearable column is NULL in such rows, and so stays.
func (c *tableComparison) dropUnwrittenColumns(ctx context.Context) error {
	if !slices.ContainsFunc(c.columns, func(i int) bool { return !c.clearable[i] }) {
		return nil
	}

	var b batch
	lenient := c.table.droppingOtherFields()
	isWritten, isLacking := make([]bool, len(c.table.columns)), make([]bool, len(c.table.columns))
	err := c.appends.EachBefore(ctx, c.takenOffsets(), func(r *record.Record) error {
		b.reset()
		if _, refusal := b.addCells(lenient, r); refusal == nil {
			for i, value := range b.cells {
				isWritten[i], isLacking[i] = isWritten[i] || value.state != absent, isLacking[i] || value.state == absent
			}
		}
		return nil
	})

	c.columns = slices.DeleteFunc(c.columns, func(i int) bool {
		column := &c.table.columns[i]
		hasDefaults := isLacking[i] && column.hasDefault
		if hasDefaults && isWritten[i] {
			c.result.Skip("column %q has its default in the rows whose records lack that field", column.name)
		}
		return hasDefaults || !isWritten[i] && !column.known
	})
	return err
}

// expectAppends adds the row of each record that the snapshot has.
func (c *tableComparison) expectAppends(ctx context.Context) error {
	e := newExpecter(c)
	err := c.appends.EachBefore(ctx, c.takenOffsets(), func(r *record.Record) error {
		if !c.snapshot.has(place{r.Partition, r.Offset}) {
			c.result.Changing++
			return nil
		}
		row := comparedRow{flags: expectedRow | flagIf(r.Offset < c.appends.Since(r.Partition), earlierRow), value: r.Value}
		at, refusal := e.batch.addCells(e.lenient, r)
		if refusal != nil {
			row.flags |= misfitRow
			return c.addAppended(&row)
		}

		e.waiting, e.changes, e.recordBytes = append(e.waiting, row), append(e.changes, at), e.recordBytes+len(r.Value)
		if len(e.changes) < maxExpectedRows && e.recordBytes < maxBatchBytes {
			return nil
		}
		return e.flush(ctx)
	})
	if err != nil {
		return err
	}
	return e.flush(ctx)
}

// addAppended is addRow for a table without a key.
func (c *tableComparison) addAppended(r *comparedRow) error {
	if r.is(misfitRow) {
		if c.table.hasRejects() {
			return nil
		}
		return c.appends.Expect(!r.is(earlierRow), r.value, append(slices.Clip(r.value), ", which does not fit the table"...))
	}

	text := c.encoded[:0]
	for n, value := range r.values {
		if n > 0 {
			text = append(text, ", "...)
		}
		text = c.table.columns[c.columns[n]].appendLiteral(text, value)
	}
	c.encoded = text
	if r.is(expectedRow) {
		return c.appends.Expect(!r.is(earlierRow), text, text)
	}
	return c.appends.AddUndatedRow(text)
}

// appendLiteral appends a value with the name of its column, as in: name = 'Ann'.
func (c *column) appendLiteral(dst, value []byte) []byte {
	dst = append(append(dst, c.name...), " = "...)
	switch {
	case value == nil:
		return append(dst, "NULL"...)
	case c.isNumber() || c.class == boolClass:
		return append(dst, value...)
	}

	dst = append(dst, '\'')
	for _, b := range value {
		if b == '\'' {
			dst = append(dst, b)
		}
		dst = append(dst, b)
	}
	return append(dst, '\'')
}

// explainAppends adds what limits the meaning of the counts.
func (c *tableComparison) explainAppends() {
	r := c.result
	if other := c.snapshot.otherTopic; other != "" {
		r.Doubt("topic "+other+" also writes the table", verification.Extra, verification.Repeated)
	}
	if c.table.hasRejects() {
		r.Doubt("the table may have refused these records; see "+c.table.target.Rejects.String(), verification.Missing)
	}
	if c.table.hasTriggers && r.Differing() > 0 {
		r.Notes = append(r.Notes, "the table has triggers, which may have changed these rows")
	}
	if c.table.rowSecurity && r.Missing > 0 {
		r.Notes = append(r.Notes, "the table has row-level security, which may hide the missing rows")
	}
}
