package stage

import (
	"bytes"
	"iter"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/squeeze"
	"github.com/weirstream/weir/topology/verb"
)

// The stage Rows normally gets whole rows. With an Assembler, it gets pieces of rows from several
// steps, such as an order, its shop and its customer from the joins of package star. Whatever the
// assembler must remember besides the row is called its parts, and is stored in the same entry. So
// a backfill or a restore reads the table like any other.

// Assembler makes the rows of a table from pieces. Its input has no event time.
type Assembler interface {
	// Take begins the work on a record, whose key has the given row and parts. All three stay valid
	// until Parts has returned.
	Take(r *record.Record, row, parts []byte) error
	// Next returns the next row that the key has, or nil for none. ok is false once all have been
	// returned. It may replace r by an earlier record that causes the row. A row stays valid during
	// the following call.
	Next(b *record.Batch, r *record.Record) (row []byte, ok bool, err error)
	// Parts returns what to store beside the last row. It must not be empty if the key has a row.
	Parts() []byte
	// An assembler may keep some data of a key only in memory, and leave it out of Parts. Unstored
	// returns those keys. At a barrier, AllParts is called for each, and returns its complete parts
	// for the checkpoint.
	Unstored() iter.Seq2[record.KeyGroup, []byte]
	AllParts(key, row, parts []byte) ([]byte, error)
}

// Assemble gives the operator of a stage Rows an Assembler.
func Assemble(stage verb.Operator, a Assembler) {
	if o, ok := stage.(*rowsOperator); ok {
		o.handler.assembler = a
	}
}

// assemble gives a piece to the assembler, and emits a change for each new row that results. It
// then stores the last row and the parts, unless both are unchanged. A key without parts has no
// row, and keeps its entry only while a backfill has yet to scan it.
func (h *rows) assemble(c *keyed.Call, r *record.Record) error {
	s, err := h.load(c.Group, c.Key)
	if err == nil {
		err = h.assembler.Take(r, s.row, s.parts)
	}
	changed := false
	for err == nil {
		var row []byte
		var ok bool
		row, ok, err = h.assembler.Next(c.Batch, r)
		if !ok {
			break
		}
		s.row = row
		if !change.Same(s.emitted, row) {
			changed, err = true, h.emit(c, r, &s)
		}
		s.emitted = row
	}
	if err != nil {
		return err
	}

	parts := h.assembler.Parts()
	if !changed && bytes.Equal(parts, s.parts) {
		return nil
	}
	s.parts = parts
	if len(parts) == 0 && !s.unscanned {
		return h.table.Delete(c.Group, c.Key)
	}
	return h.save(c, &s)
}

// Barrier implements verb.Operator. Once the keyed operator has finished, it stores what the
// queue of deleted keys or the assembler has only in memory, so that the checkpoint has it.
func (o *rowsOperator) Barrier(id record.CheckpointID, b *record.Batch) (more bool, err error) {
	more, err = o.Operator.Barrier(id, b)
	if !more && err == nil && o.handler.kept != nil {
		err = o.handler.kept.queue.Flush()
	}
	if more || err != nil || o.handler.assembler == nil {
		return more, err
	}
	return false, o.handler.storeParts()
}

// storeParts writes what the assembler has only in memory.
func (h *rows) storeParts() error {
	for group, key := range h.assembler.Unstored() {
		s, err := h.load(group, key)
		if err == nil {
			s.parts, err = h.assembler.AllParts(key, s.row, s.parts)
		}
		if err == nil {
			err = h.save(&keyed.Call{Group: group, Key: key}, &s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// RowsTable is the table of the stage Rows that has the rows and their parts.
const RowsTable = rowsTable

// ReadParts returns the row and the parts in an entry of the stage Rows. Both are nil for an entry
// of another of its tables.
func ReadParts(e verb.Entry) (row, parts []byte, err error) {
	if e.Table != rowsTable {
		return nil, nil, nil
	}
	s, err := newRowReader().read(e.Key, e.Value)
	return s.row, s.parts, err
}

// WithoutParts returns the entries that the stage Rows would have if it had got whole rows.
func WithoutParts(entries keyed.Entries) keyed.Entries {
	return entries.Migrated(verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) {
		if e.Table != rowsTable {
			return e.Value, true, nil
		}
		s, err := readRow(e.Value)
		s.parts = nil
		return s.append(nil), s.row != nil || s.unscanned, err
	}})
}

// SettledRow returns the entry of the stage Rows for a join's result that has already been emitted
// to the readers.
func SettledRow(group record.KeyGroup, key, value []byte, slots *squeeze.Slots) verb.Entry {
	row := storedRow{version: noVersion, row: value}
	if squeezed, ok := slots.Append(nil, key, value); ok {
		row.row, row.squeezed = squeezed, true
	}
	return verb.Entry{Table: rowsTable, Group: group, Key: key, Value: row.append(nil)}
}

// SettledOwner returns the entry of the stage Merge for a left row whose result has been emitted.
// owner identifies the foreign key of that row; see merge.go.
func SettledOwner(group record.KeyGroup, key, owner []byte) verb.Entry {
	o := owners{live: []Update{{Owner: owner, emitted: true}}}
	return verb.Entry{Table: mergeTable, Group: group, Key: key, Value: o.append(nil)}
}
