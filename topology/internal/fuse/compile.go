// Package fuse runs a map together with the filters, maps and key changes behind it, and with the JSON
// encoder of a sink. The rows between these steps exist only in registers. A record for which an
// instruction fails passes through the steps' own operators instead. See docs/internals/fast-path.md.
package fuse

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/fastpath"
	"github.com/weirstream/weir/topology/internal/typed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Start returns a run whose first step is op. It returns nil unless op is a map to named columns.
func Start(op verb.Operator) *Run {
	each, ok := op.(*step.Each)
	if !ok {
		return nil
	}
	apply, validator := each.Unwrap()
	p, ok := apply.(*step.Project)
	if !ok || fastpath.Of(p.Frame) == nil || validator != nil && validator.DroppedOnly {
		return nil
	}
	fast := fastpath.Of(p.Frame)
	r := &Run{project: p, frame: fast}
	columns := make([]column, len(p.Values))
	for i, value := range p.Values {
		t := p.Schema.Columns[i].Type
		if columns[i] = (column{fast.Verbatim(&r.builder, value, t), true}); columns[i].value == nil {
			columns[i] = store(&r.builder, fast.Compile(&r.builder, value), t)
		}
	}
	r.writer = newWriter(p.Schema, columns)
	r.stages = []stage{{operator: each.With(validator.Around(verb.Func(r.apply))), block: r.builder.Take()}}
	return r
}

// funcOf returns the function of an operator that does nothing but apply it, or nil.
func funcOf(op verb.Operator) step.Func {
	if each, ok := op.(*step.Each); ok {
		if apply, validator := each.Unwrap(); validator == nil {
			return apply
		}
	}
	return nil
}

// Add makes op the next step, and reports whether it could. It must not be called again after false.
func (r *Run) Add(op verb.Operator) (ok bool) {
	s := stage{operator: op}
	switch f := funcOf(op).(type) {
	case *step.Filter:
		s.condition = r.builder.Compile(r.frame.Code(f.Condition), r.input(f.Frame))
		ok = s.condition != nil
	case *step.Rekey:
		ok = r.rekey(r.builder.Compile(r.frame.Code(f.Key), r.input(f.Frame)))
	case *step.Project:
		ok = r.rename(f)
	}
	if s.block = r.builder.Take(); ok {
		r.stages = append(r.stages, s)
	}
	return ok
}

// Encode makes op the last step, and reports whether it could. op takes only the records for which
// isLocal is true.
func (r *Run) Encode(op verb.Operator, isLocal func(*record.Record) bool) bool {
	if e, ok := funcOf(op).(*format.Encoder); ok && r.has(e.ObjectColumns()) {
		r.encoder, r.isLocal = op, isLocal
	}
	return r.encoder != nil
}

// has reports whether the run's rows have the given columns.
func (r *Run) has(columns []row.Column) bool {
	return slices.EqualFunc(r.schema.Columns, columns, func(a, b row.Column) bool { return a.Name == b.Name && a.Type == b.Type })
}

// input returns nil unless the next step, which has the frame f, can read the run's rows.
func (r *Run) input(f *expression.Frame) typed.Input {
	fast := fastpath.Of(f)
	if fast == nil || fast.Shape().Format != format.Row || !r.has(fast.Shape().Fields.Columns) {
		return nil
	}
	return &input{run: r, shape: fast.Shape(), step: len(r.stages)}
}

// rename compiles a map behind the first step.
func (r *Run) rename(p *step.Project) bool {
	in, columns := r.input(p.Frame), make([]column, len(p.Values))
	for i, value := range p.Values {
		columns[i] = store(&r.builder, r.builder.Compile(r.frame.Code(value), in), p.Schema.Columns[i].Type)
		if columns[i].value == nil {
			return false
		}
	}
	r.writer = newWriter(p.Schema, columns)
	return true
}

// rekey compiles step.Rekey. A legacy key has no code, so the key is in canonical form.
func (r *Run) rekey(key *typed.Register) bool {
	return r.builder.Emit("", func(*typed.Register) typed.Instruction {
		var buf []byte
		return func() bool {
			var err error
			text := key.Value.Text()
			if key.Value.Kind() != row.IsString && !key.Canonical {
				buf, err = key.Value.AppendCanonical(buf[:0])
				text = buf
			}
			r.record.Key, r.record.Group = format.Copy(r.batch, text), record.NoGroup
			return err == nil && !key.Value.IsNull()
		}
	}, key) != nil
}
