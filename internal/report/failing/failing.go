// Package failing holds the errors of a table's rows until the checkpoint. A row may exist only
// briefly: even a single input record can create a row and retract it again. An error in such a row
// must not stop the job or produce a dead letter.
//
// For example, a step divides by a column that is 0 in a new row. The step rejects the record,
// which normally applies on_error at once. Rows holds the failure instead. If the row is updated or
// deleted before the checkpoint, the failure is cancelled, and on_error never applies to it.
package failing

import (
	"bytes"
	"container/list"
	"strings"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/record"
)

// entryBytes is the memory of an error besides its record and its texts.
const entryBytes = 512

// ID identifies a row within a step. Equal rows may share an ID.
type ID struct {
	// Key is the key by which the step gets the changes of the row.
	Key []byte
	// Row tells the rows of that key apart. A pair of a join also needs Other.
	Row, Other []byte
}

func (id *ID) append(dst []byte) []byte {
	return append(sized.Append(sized.Append(dst, id.Key), id.Row), id.Other...)
}

// input locates an input record.
type input struct {
	source, partition int32
	offset            int64
}

func inputOf(r *record.Record) input { return input{r.Source, r.Partition, r.Offset} }

// Failure is a rejected record with its error.
type Failure struct {
	Record record.Record
	Cause  error

	// id is the encoded ID of the row, group is the key group of its key, and bytes is what the
	// failure adds to Rows.Bytes.
	id    string
	group record.KeyGroup
	bytes int
}

// Rows has the failures of one step, oldest first. Its operator calls Begin, End, HasHeld and Retract,
// which do nothing on a nil Rows. Its subtask calls the other methods.
type Rows struct {
	// Corrected, unless it is nil, is called for a failure that a later input record cancels. It is
	// not called if the same input record has created the row and retracted it.
	Corrected func(*Failure)

	// current and group are the arguments of Begin, while active is true.
	current ID
	group   record.KeyGroup
	active  bool
	// held is true if the rejection since the last Begin waits for the checkpoint.
	held bool
	// replaced is the failure that Retract has cancelled last, for the input record replacedBy.
	replaced   *Failure
	replacedBy input

	// order has each *Failure, oldest first. byID has the same elements by their encoded ID, and
	// bytes is their total size.
	order list.List
	byID  map[string][]*list.Element
	bytes int
	// id is scratch memory.
	id []byte
}

// Begin declares that the next rejection before End concerns a new row. group is that of id.Key.
func (f *Rows) Begin(group record.KeyGroup, id ID) {
	if f != nil {
		f.current, f.group, f.active = id, group, true
		f.held = false
	}
}

// HasHeld reports whether Hold has kept a rejection since the last Begin. The operator then marks
// the deletion that it emits in place of the row as caused by an error.
func (f *Rows) HasHeld() bool { return f != nil && f.held }

// End ends the work on the row of Begin. on_error applies to further rejections at once.
func (f *Rows) End() {
	if f != nil {
		f.current, f.active = ID{}, false
	}
}

// Retract cancels the oldest failure of the row id, if it has one. The parameter by is the record
// that updates or deletes the row.
func (f *Rows) Retract(by *record.Record, id ID) {
	if f != nil && f.bytes > 0 {
		f.retract(by, id)
	}
}

func (f *Rows) retract(by *record.Record, id ID) {
	f.id = id.append(f.id[:0])
	removed := f.remove(string(f.id))
	if removed == nil {
		return
	}

	f.replaced, f.replacedBy = removed, inputOf(by)
	if f.Corrected != nil && inputOf(&removed.Record) != f.replacedBy {
		f.Corrected(removed)
	}
}

// Replaced returns the rejected record of an earlier failure of the same row, or nil. r is being
// rejected now. If its input record has just cancelled a failure with the same key, the row was
// failing before this update. The caller can then blame the earlier record, because the update
// itself may be harmless.
func (f *Rows) Replaced(r *record.Record) *record.Record {
	if f.replaced == nil || f.replacedBy != inputOf(r) || !bytes.Equal(f.replaced.Record.Key, r.Key) {
		return nil
	}
	return &f.replaced.Record
}

// Hold keeps a copy of a rejected record with its error, calls End, and reports true. Outside Begin
// and End it keeps nothing and reports false, and the caller applies on_error at once.
func (f *Rows) Hold(r *record.Record, cause error) bool {
	if !f.active {
		return false
	}

	f.id = f.current.append(f.id[:0])
	column, cause := columnerror.Split(cause)
	copied := &copiedError{strings.Clone(cause.Error()), cause}
	f.add(string(f.id), f.group, r, columnerror.Join(column, copied))
	f.held = true
	f.End()
	return true
}

// copiedError has its own copy of the text of an error. The original may point into the memory of a
// batch, which is reused while the failure is held.
type copiedError struct {
	text  string
	cause error
}

func (e *copiedError) Error() string { return e.text }
func (e *copiedError) Unwrap() error { return e.cause }

// add appends a failure with its own copy of r. id is an encoded ID.
func (f *Rows) add(id string, group record.KeyGroup, r *record.Record, cause error) {
	plain := *r
	plain.Stamp = nil    // only needed for sorting, and a rejected record is never sorted
	var own record.Batch // never reset, because checkpoints share its memory
	own.Keep(&plain)
	size := entryBytes + own.Bytes + len(id) + len(cause.Error())

	if f.byID == nil {
		f.byID = map[string][]*list.Element{}
	}
	f.byID[id] = append(f.byID[id], f.order.PushBack(&Failure{own.Records[0], cause, id, group, size}))
	f.bytes += size
}

// remove deletes and returns the oldest failure with an ID, or nil.
func (f *Rows) remove(id string) *Failure {
	same := f.byID[id]
	if len(same) == 0 {
		return nil
	}

	removed := f.order.Remove(same[0]).(*Failure)
	f.bytes -= removed.bytes
	if len(same) == 1 {
		delete(f.byID, id)
	} else {
		f.byID[strings.Clone(id)] = same[1:]
	}
	return removed
}

// Len returns the number of failures.
func (f *Rows) Len() int { return f.order.Len() }

// Bytes returns the memory of the failures.
func (f *Rows) Bytes() int { return f.bytes }

// Oldest returns the oldest failure. There must be one.
func (f *Rows) Oldest() *Failure { return f.order.Front().Value.(*Failure) }

// Take removes the oldest failure. There must be one.
func (f *Rows) Take() *Failure {
	return f.remove(f.Oldest().id)
}
