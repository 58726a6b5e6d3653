package set

import (
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// editor applies the edits of set and drop to each record. An edit (verb.Edit) sets or removes one
// field. An editor is the step.Func of one subtask.
type editor struct {
	frame *expression.Frame
	edits []verb.Edit
	// programs and values have an element for each edit. The program of a drop is nil.
	programs []*expression.Program
	values   []row.Value
	writer   edit.Writer
	buf      []byte
}

func newEditor(ctx *verb.Context, in *format.Shape, edits []verb.Edit) *editor {
	e := &editor{frame: ctx.Frame, edits: edits, values: make([]row.Value, len(edits))}
	for _, one := range edits {
		e.programs = append(e.programs, ctx.Program(one.Value))
	}
	e.writer = edit.NewWriter(in, ctx.Output, edits)
	return e
}

// Apply implements step.Func. It replaces the value of r with an edited copy. A tombstone passes
// unchanged.
func (e *editor) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	if r.Value == nil {
		return true, nil
	}
	if err := e.evaluate(r); err != nil {
		return false, err
	}
	e.buf, err = e.writer.Append(e.buf[:0], r.Value, e.values)
	if err != nil {
		return false, err
	}
	r.Value = format.Copy(b, e.buf)
	return true, nil
}

// evaluate computes the new value of each field that is set. All expressions see r as it came in.
func (e *editor) evaluate(r *record.Record) error {
	e.frame.Load(r)
	// Note which of the expected input fields this record has. The job warns of fields that no
	// record has had (expression.Scope.UnseenFields), such as a misspelled path in drop.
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
