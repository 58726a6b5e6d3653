package set

import (
	"fmt"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// editor is the step.Func of one subtask.
type editor struct {
	frame *expression.Frame
	edits []verb.Edit
	// programs and values have an element for each edit. The program of a drop is nil.
	programs []*expression.Program
	values   []row.Value
	tree     *edit.Field
	// rows is nil for JSON values.
	rows *rowEditor
	buf  []byte
}

func newEditor(ctx *verb.Context, in *format.Shape, edits []verb.Edit) *editor {
	e := &editor{frame: ctx.Frame, edits: edits, values: make([]row.Value, len(edits)), tree: edit.NewTree(edits)}
	for _, one := range edits {
		e.programs = append(e.programs, ctx.Program(one.Value))
	}
	if in.Format == format.Row {
		e.rows = newRowEditor(in.Fields, ctx.Output, e.tree)
	}
	return e
}

// Apply implements step.Func.
func (e *editor) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	if r.Value == nil {
		return true, nil
	}
	if err := e.evaluate(r); err != nil {
		return false, err
	}
	if e.rows != nil {
		e.buf, err = e.rows.append(e.buf[:0], r.Value, e.values)
	} else {
		e.buf, err = e.tree.Append(e.buf[:0], lazyjson.TrimBOM(r.Value), e.values)
	}
	if err != nil {
		return false, err
	}
	r.Value = format.Copy(b, e.buf)
	return true, nil
}

// evaluate fills e.values.
func (e *editor) evaluate(r *record.Record) error {
	e.frame.Load(r)
	e.frame.Observe()
	for i, p := range e.programs {
		if p == nil {
			continue
		}
		v, err := p.Eval(e.frame)
		if err == nil {
			e.values[i], err = v.As(p.Type())
		}
		if err != nil {
			return fmt.Errorf("%s: %w", edit.Path(e.edits[i].Path), err)
		}
	}
	return nil
}

// rowEditor makes an output row from an input row.
type rowEditor struct {
	in, out row.Schema
	// from, fields and row have an element for each output column. from is the index of the input
	// column, or -1. The field of an unchanged column is nil.
	from    []int
	fields  []*edit.Field
	row     []row.Value
	scratch []byte
}

func newRowEditor(in, out row.Schema, tree *edit.Field) *rowEditor {
	e := &rowEditor{in: in, out: out, row: make([]row.Value, len(out.Columns))}
	for _, c := range out.Columns {
		e.from, e.fields = append(e.from, in.Index(c.Name)), append(e.fields, tree.Child(c.Name))
	}
	return e
}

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
