package sqlsink

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
)

// This file converts the JSON records of one transaction to rows of cells, which a session then
// sends to its database.

const (
	// maxBatchBytes is the memory after which a batch takes no further record.
	maxBatchBytes = 2 << 20
	// cellBytes is the memory of a cell. rejectionBytes estimates that of the INSERT of one record
	// into the table of rejects, not counting the record's key and value.
	cellBytes, rejectionBytes = 12, 512
)

var (
	errNotObject = errors.New("the value is not a JSON object")
	errNoFields  = errors.New("the value has no field for any column")
)

// cell is the value of one column in one row. start and end are indexes into batch.text.
type cell struct {
	start, end uint32
	state      cellState
}

// member is a field whose name differs in case from its column. A field with the exact name has
// precedence.
type member struct {
	column int
	name   string
	value  []byte
}

type cellState uint8

const (
	// absent means that the record has no field for the column.
	absent cellState = iota
	hasNull
	hasText
)

// batch holds the records of one transaction as rows.
type batch struct {
	// taken counts the records, including the rejected and the skipped ones.
	taken int
	// text holds the texts of all cells, one after another.
	text []byte
	// cells has a cell for each column of the table, row after row.
	cells    []cell
	runs     []run
	rejected []rejection
	// leftAlone counts the records that keep.go has skipped. It is complete once the rows are written.
	leftAlone int
	// otherBytes is the memory for rejected and for the columns of runs.
	otherBytes int
	// spared has the offsets of the tombstones that were skipped because another Kafka key, such as
	// 070 for 70, may write the same row; see respelled.go.
	spared map[int64]bool
	// assignment makes the tombstones update their rows instead of deleting them. It is the text
	// after SET, or "". It serves to break cycles of parked changes; see cycles.go.
	assignment string
	// replaces is true if the batch has only upserts, whose rows are all deleted first and then
	// inserted again. Foreign keys to those rows need to hold only afterwards. See tangle.replace.
	replaces bool
	// returns is true if the batch has only tombstones, and their rows will be inserted again
	// before the commit. MySQL can then suspend its checks of foreign keys, so that the delete
	// neither fails nor cascades to rows that refer to them; see deleteReplaced.
	returns bool
	// leftOut is the name of an undeclared field that has no column, or "".
	leftOut string
	// generated is the name of a generated column whose field was left out, or "".
	generated string
	// For a Kafka key such as {"id":"x"} and a key column of a text type, the sink stores x, but an
	// older row may have the whole JSON text. wholeKeys lists such keys of the batch, and
	// usedWholeKeys is true if the table has a row in the old form; see wholekeys.go.
	wholeKeys     []wholeKey
	usedWholeKeys bool
	// askedWhole has the keys for which a record's value had that whole JSON text in its field id.
	// The column then gets the whole text, also for later changes of the key in this batch.
	askedWhole map[string]bool
	// otherCase is scratch memory for the fields of a record that differ in case from their
	// columns.
	otherCase []member
	// written is scratch memory for the columns that a change writes.
	written []int
}

// run is a sequence of changes that write the same columns, and so fit one statement.
type run struct {
	// columns is nil while the run has only tombstones.
	columns []int
	changes []change
	// guarded is true for a run that has only the tombstones of a repair. No other run has any; see
	// cascade.go.
	guarded bool
}

// change is one record in a batch.
type change struct {
	// row is the index in batch.cells of the row's first cell.
	row       int
	tombstone bool
}

func (b *batch) reset() { *b = batch{text: b.text[:0], cells: b.cells[:0], written: b.written} }

// fill replaces the batch with a prefix of records, until the batch is full. A record that does not
// fit the table is added to b.rejected. Without a table of rejects, fill stops before such a record
// instead, and returns the reason if that is the first record.
func (b *batch) fill(t *table, records []record.Record) error {
	if !t.hasRejects() {
		return b.fillFitting(t, records)
	}
	b.reset()
	for i := 0; i < len(records) && !b.isFull(); i++ {
		if refusal := b.add(t, &records[i]); refusal != nil {
			b.reject(&records[i], refusal)
		} else {
			b.taken++
		}
	}
	return nil
}

// fillFitting replaces the batch with a prefix of records, and stops before one that does not fit
// the table. If that is the first record, it returns the reason.
func (b *batch) fillFitting(t *table, records []record.Record) (misfit error) {
	b.reset()
	for b.taken < len(records) && !b.isFull() {
		if misfit = b.add(t, &records[b.taken]); misfit != nil {
			break
		}
		b.taken++
	}
	if b.taken == 0 {
		return misfit
	}
	return nil
}

func (b *batch) isFull() bool {
	return len(b.text)+cellBytes*len(b.cells)+b.otherBytes >= maxBatchBytes
}

// clear makes all changes write NULL to the given columns.
func (b *batch) clear(columns []int) {
	for _, i := range columns {
		for _, r := range b.runs {
			for _, c := range r.changes {
				b.cells[c.row+i] = cell{state: hasNull}
			}
		}
	}
}

// removal begins the statement for the tombstones, up to its WHERE.
func (b *batch) removal(t *table) string {
	if b.assignment == "" {
		return "DELETE FROM " + t.name.String()
	}
	return "UPDATE " + t.name.String() + " SET " + b.assignment
}

func (b *batch) reject(r *record.Record, cause error) {
	b.rejected = append(b.rejected, rejection{r, cause})
	b.otherBytes += rejectionBytes + len(r.Key) + len(r.Value)
	b.taken++
}

// add converts a record to a row and appends it to the batch, or returns why the record does not
// fit the table. The caller counts the record in b.taken.
//
// Some tombstones are skipped. A sink that only inserts, as one without a key does, needs none, nor
// does one with the user's SQL. A provisional tombstone is not needed either (table.skips). If different
// Kafka keys can write one row (mergesKeys), batch.admit decides instead, so that the tombstone of one
// key does not delete what another has written.
func (b *batch) add(t *table, r *record.Record) error {
	if r.Value == nil && t.target.KeepsRows {
		b.leftAlone++
		return nil
	}
	if r.Value == nil && (len(t.key) == 0 || t.target.RunsStatement() || t.skips(r)) {
		return nil
	}
	c, err := b.addCells(t, r)
	if err != nil {
		return err
	}
	if t.mergesKeys && t.target.Upserts() && !b.admit(t, b.cells[c.row:], r) {
		return nil
	}
	return b.addToRun(t, c, deletion.IsOfRepair(r, t.topic))
}

// addCells converts a record to a row that is in no run yet.
func (b *batch) addCells(t *table, r *record.Record) (change, error) {
	c := change{row: len(b.cells), tombstone: r.Value == nil}
	b.cells = append(b.cells, make([]cell, len(t.columns))...)
	row := b.cells[c.row:]
	if !c.tombstone {
		if err := b.setFields(t, row, r.Value); err != nil {
			return c, err
		}
	}
	if len(t.key) == 0 {
		return c, nil
	}
	return c, b.setKey(t, row, r.Key)
}

// setFields fills the cells of row from the fields of a JSON object. Fields that match a column
// only if case is ignored come last, and get only the columns that are still free.
func (b *batch) setFields(t *table, row []cell, value []byte) error {
	value = lazyjson.Trim(value)
	if len(value) == 0 || value[0] != '{' {
		return errNotObject
	}
	if t.own != nil {
		return b.setParameters(t, row, value)
	}

	b.otherCase = b.otherCase[:0]
	err := lazyjson.Members(value, func(name, value []byte) error {
		if i, ok := t.byName[string(name)]; ok {
			return b.setCell(&t.columns[i], &row[i], value)
		}

		var folded [64]byte
		if i, ok := t.byFolded[string(sqltable.AppendFolded(folded[:0], name))]; ok {
			b.otherCase = append(b.otherCase, member{column: i, name: string(name), value: value})
			return nil
		}
		return b.leaveOut(t, name, value)
	})
	if err != nil {
		return err
	}

	for _, m := range b.otherCase {
		if row[m.column].state == absent {
			err = b.setCell(&t.columns[m.column], &row[m.column], m.value)
		} else {
			err = b.leaveOut(t, []byte(m.name), m.value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// setCell converts the JSON value of a field for its column. A generated column cannot be written,
// so its field is only noted for a warning.
func (b *batch) setCell(c *column, to *cell, value []byte) error {
	switch {
	case c.generated:
		b.generated = c.name
	case isNull(value):
		*to = cell{state: hasNull}
	default:
		text, err := c.appendValue(b.text, value)
		if err != nil {
			return c.describe(err)
		}
		*to = b.keep(text)
	}
	return nil
}

// leaveOut handles a field without a column. A null is dropped, because nothing is lost. If the
// job's sources declare their fields (Declared), the table needs columns only for those, and any
// other field is dropped with a warning. Otherwise leaveOut returns an error.
func (b *batch) leaveOut(t *table, name, value []byte) error {
	switch {
	case isNull(value):
	case !t.target.Declared:
		field := redact.Wrap(errors.New(shorten(string(name))))
		return fmt.Errorf("%w: this field has no writable column in table %s; add the column", field, t.name)
	case b.leftOut == "":
		b.leftOut = shorten(string(name))
	}
	return nil
}

// keep returns a cell for the text that was appended to b.text.
func (b *batch) keep(appended []byte) cell {
	c := cell{start: uint32(len(b.text)), end: uint32(len(appended)), state: hasText}
	b.text = appended
	return c
}

func (b *batch) textOf(c cell) []byte { return b.text[c.start:c.end] }

// describe adds the column to an error. It returns nil for nil.
func (c *column) describe(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("column %q (%s): %w", c.name, c.declared, err)
}

// writes reports whether a change has a field for a column, or writes NULL to it (column.always).
func (b *batch) writes(t *table, c change, column int) bool {
	return t.columns[column].always || b.cells[c.row+column].state != absent
}

// addToRun appends a change to the last run of the batch. The rows of a run all write the same
// columns, so a row with other columns starts a new run. A tombstone fits into any run, unless
// only one of the two is guarded.
func (b *batch) addToRun(t *table, c change, guarded bool) error {
	b.written = b.written[:0]
	for i := range t.columns {
		if b.writes(t, c, i) {
			b.written = append(b.written, i)
		}
	}
	if len(b.written) == 0 && t.own == nil {
		return errNoFields
	}
	if n := len(b.runs); n == 0 || b.runs[n-1].guarded != guarded ||
		!c.tombstone && b.runs[n-1].columns != nil && !slices.Equal(b.runs[n-1].columns, b.written) {
		b.runs = append(b.runs, run{guarded: guarded})
	}
	last := &b.runs[len(b.runs)-1]
	if last.columns == nil && !c.tombstone {
		last.columns = slices.Clone(b.written)
		b.otherBytes += 8 * len(b.written)
	}
	last.changes = append(last.changes, c)
	return nil
}

// parameter returns the text of a cell. It is nil only for NULL.
func (b *batch) parameter(c cell) []byte {
	switch {
	case c.state != hasText:
		return nil
	case c.start == c.end:
		return []byte{}
	}
	return b.textOf(c)
}
