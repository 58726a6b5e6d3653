// Package prune removes the columns that no later step reads from the values of records. A pruned
// value has the same format and layout as a whole one, so a reader need not know about the pruning.
// Pruning is thus optional, and any value may stay whole.
//
// A frame (expression.Frame) holds the record that a step's expressions read. It scans a JSON value
// once to find all the members that they need.
package prune

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// MinSaving is the number of bytes that a value must lose to be worth a copy.
const MinSaving = 32

// Func returns a value without its unread columns, in the memory of b. The value must be that of the
// record which the frame has loaded last. A tombstone and an invalid value stay as they are.
type Func = func(b *record.Batch, value []byte) []byte

// New returns the Func that keeps the columns named in keep. shape gives the format and the fields
// of the values. For JSON, the Func uses the scan of f. It belongs to the goroutine of f.
func New(shape *format.Shape, keep []string, f *expression.Frame) Func {
	if shape.Format == format.Row {
		return newRows(shape.Fields, keep).prune
	}
	o := &objects{frame: f, indexes: f.AlsoFind(keep)}
	o.unseen = slices.Clone(o.indexes)
	for _, name := range keep {
		o.leads = append(o.leads, append(lazyjson.AppendQuoted(nil, []byte(name)), ':'))
	}
	return o.prune
}

// objects prunes JSON objects.
type objects struct {
	frame *expression.Frame
	// indexes locates each kept member in Frame.Found. leads has its quoted name and a colon.
	indexes []int
	leads   [][]byte
	// unseen are the indexes of the kept members that have not occurred in any value yet. Such a name
	// may be misspelled in the pipeline. The warning about that suggests a similar name from the
	// members that the values do have. Pruning would remove those, so it waits until unseen is empty.
	unseen []int
}

// prune implements Func. It returns value unchanged if that is no valid object, if a kept member
// has never been seen, or if the copy would save fewer than MinSaving bytes.
func (o *objects) prune(b *record.Batch, value []byte) []byte {
	if len(value) < MinSaving || value[0] != '{' {
		return value
	}
	found, err := o.frame.Found()
	if err != nil {
		return value
	}
	o.unseen = slices.DeleteFunc(o.unseen, func(at int) bool { return found[at] != nil })
	size := len("{}")
	for i, at := range o.indexes {
		size += len(o.leads[i]) + len(found[at]) + len(",")
	}
	if len(o.unseen) > 0 || size > len(value)-MinSaving {
		return value
	}
	out := append(b.Alloc(size)[:0], '{')
	for i, at := range o.indexes {
		if found[at] == nil {
			continue
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = append(append(out, o.leads[i]...), found[at]...)
	}
	return append(out, '}')
}

// Shrinks reports whether a row can get much shorter if a column of type t is null.
func Shrinks(t row.Type) bool { return t == row.String || t == row.Any }

// InTail reports whether a row holds the values of type t in its tail, behind the slots.
func InTail(t row.Type) bool { return t == row.String || t == row.Decimal || t == row.Any }

// rows sets columns of rows to null.
type rows struct {
	schema row.Schema
	keep   []int
	values []row.Value
	buf    []byte
}

func newRows(schema row.Schema, keep []string) *rows {
	r := &rows{values: make([]row.Value, len(schema.Columns))}
	for i, c := range schema.Columns {
		if c.Type == row.Any { // the JSON text is copied unparsed
			c.Type = row.String
		}
		r.schema.Columns = append(r.schema.Columns, c)
		if slices.Contains(keep, c.Name) {
			r.keep = append(r.keep, i)
		}
	}
	return r
}

// prune implements Func. It encodes the row again with only the kept columns; the other elements of
// r.values always stay null. It returns value unchanged if the row is invalid, or if the copy would
// save fewer than MinSaving bytes.
func (r *rows) prune(b *record.Batch, value []byte) []byte {
	if len(value) < r.schema.FixedSize()+MinSaving {
		return value
	}
	var err error
	for _, i := range r.keep {
		if r.values[i], err = r.schema.Get(value, i); err != nil {
			return value
		}
	}
	r.buf, err = r.schema.Append(r.buf[:0], r.values)
	if err != nil || len(r.buf) > len(value)-MinSaving {
		return value
	}
	return format.Copy(b, r.buf)
}
