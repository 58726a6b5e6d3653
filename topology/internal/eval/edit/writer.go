package edit

import (
	"bytes"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Writer applies edits to rows or to JSON objects. It belongs to one goroutine.
type Writer struct {
	tree *Field
	// rows is nil for JSON values.
	rows *rowEditor
}

// NewWriter returns a Writer for values of the shape in. out has the columns of an edited row.
func NewWriter(in *format.Shape, out row.Schema, edits []verb.Edit) Writer {
	w := Writer{tree: NewTree(edits)}
	if in.Format == format.Row {
		w.rows = newRowEditor(in.Fields, out, w.tree)
	}
	return w
}

// Append appends the edited form of old. values has an element for each edit.
func (w Writer) Append(dst, old []byte, values []row.Value) ([]byte, error) {
	if w.rows != nil {
		return w.rows.append(dst, old, values)
	}
	return w.tree.Append(dst, lazyjson.TrimBOM(old), values)
}

// AppendNew is Append without a scan, for a JSON value that the caller has scanned already. That
// scan must have shown that the value is valid, and has none of the edited top-level members.
func (w Writer) AppendNew(dst, object []byte, values []row.Value) (_ []byte, err error) {
	if object[0] != '{' || object[len(object)-1] != '}' {
		return w.Append(dst, object, values)
	}

	w.tree.forget()
	end := len(bytes.TrimRight(object[:len(object)-1], " \t\r\n"))
	if dst, err = w.tree.appendMissing(append(dst, object[:end]...), end > len("{"), values); err != nil {
		return nil, err
	}
	return append(dst, object[end:]...), nil
}

// rowEditor makes an output row from an input row.
type rowEditor struct {
	in, out row.Schema
	// from, fields and row have an element for each output column. from is the index of the input
	// column, or -1. The field of an unchanged column is nil.
	from    []int
	fields  []*Field
	row     []row.Value
	scratch []byte
}

func newRowEditor(in, out row.Schema, tree *Field) *rowEditor {
	e := &rowEditor{in: in, out: out, row: make([]row.Value, len(out.Columns))}
	for _, c := range out.Columns {
		e.from, e.fields = append(e.from, in.Index(c.Name)), append(e.fields, tree.Child(c.Name))
	}
	return e
}

// append appends the edited form of the encoded row old. Each output column starts as the input
// column of its name, or as null, and then gets its edits.
func (e *rowEditor) append(dst, old []byte, values []row.Value) (_ []byte, err error) {
	e.scratch = e.scratch[:0]
	for i, field := range e.fields {
		var v row.Value
		if e.from[i] >= 0 {
			v, err = e.in.Get(old, e.from[i])
		}
		if err == nil && field != nil {
			v, e.scratch, err = field.Apply(v, values, e.scratch)
		}
		if err != nil {
			return nil, err
		}
		e.row[i] = v
	}
	return e.out.Append(dst, e.row)
}
