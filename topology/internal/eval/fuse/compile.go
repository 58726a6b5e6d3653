// Package fuse runs consecutive filters, maps and key changes in one loop, together with the JSON
// encoder of a sink. The rows between these steps exist only in registers. A record for which an
// instruction fails is called unusual. It takes the general path instead, through the steps' own
// operators. See docs/internals/fast-path.md.
//
// A run is such a sequence of fused steps. Their expressions are compiled to instructions, each of
// which leaves its result in a register (package typed). A lazy register may hold the JSON text of a
// field in place of its parsed value. A frame (expression.Frame) holds the record that a step's
// expressions read, and its scan has the positions of the members in a JSON value. To prune a value
// is to remove the columns that no later step reads (package prune).
package fuse

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/fastpath"
	"github.com/weirstream/weir/topology/internal/eval/prune"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Start returns a run whose first step is op. It returns nil if op cannot be fused.
func Start(op verb.Operator) *Run {
	each, ok := op.(*step.Each)
	if !ok {
		return nil
	}
	apply, validator := each.Unwrap()
	r := &Run{first: apply, validator: validator}
	// Run.Apply validates every record, so it cannot serve a step that validates only the records
	// that it drops.
	if validator != nil && validator.DroppedOnly || !r.add(each.With(r), apply) {
		return nil
	}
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
func (r *Run) Add(op verb.Operator) bool { return r.add(op, funcOf(op)) }

// add compiles apply, the function of op, as the next step. It reports whether it could. Nothing
// can follow a step that prunes, and Pass, a step that does nothing, cannot be the first step. A
// filter that is always true gets no condition.
func (r *Run) add(op verb.Operator, apply step.Func) (ok bool) {
	if r.prunes {
		return false
	}

	s := &stage{operator: op}
	switch f := apply.(type) {
	case *step.Filter:
		s.condition = r.compile(f.Condition, r.input(f.Frame))
		ok = s.condition != nil
		if s.condition == r.builder.Constant(row.OfBool(true)) {
			s.condition = nil
		}
	case *step.Rekey:
		ok = r.rekey(r.compile(f.Key, r.input(f.Frame)))
	case *prune.KeyChange:
		ok = r.rekeyAndPrune(f)
	case *step.Project:
		ok = r.rename(f)
	case Pass:
		ok = len(r.stages) > 0
	}
	s.block = r.builder.Take()
	if ok {
		r.stages = append(r.stages, s)
		if len(s.block) > 0 || s.condition != nil {
			r.working = append(r.working, s)
		}
	}
	return ok
}

// Encode makes op the last step, and reports whether it could. op must be the JSON encoder of a
// sink, for exactly the columns of the run's last map. It takes only the records for which isLocal
// is true, which are those that stay in this subtask.
func (r *Run) Encode(op verb.Operator, isLocal func(*record.Record) bool) bool {
	apply := funcOf(op)
	check, isChecked := apply.(Checked)
	if isChecked {
		apply = check.Encoder()
	}
	if e, ok := apply.(*format.Encoder); !ok || r.columns == nil || !r.has(e.ObjectColumns()) {
		return false
	}

	r.encoder, r.isLocal, r.check = op, isLocal, check
	if isChecked {
		for _, i := range check.Required() {
			r.required = append(r.required, r.registers[i])
		}
	}
	return true
}

// has reports whether the run's rows have the given columns.
func (r *Run) has(columns []row.Column) bool {
	return slices.EqualFunc(r.schema.Columns, columns, func(a, b row.Column) bool {
		return a.Name == b.Name && a.Type == b.Type
	})
}

// writes reports whether the run's rows have the given shape.
func (r *Run) writes(s *format.Shape) bool {
	return s.Format == format.Row && r.has(s.Fields.Columns)
}

// input returns the source from which the next step, which has the frame f, reads its fields. It
// returns nil if that step cannot read the run's records. The first step reads its own frame. Later
// steps up to and including the first map share that frame's scan, and also get a fastpath.Frame.
// Steps after a map read the registers of its columns.
func (r *Run) input(f *expression.Frame) typed.Input {
	switch fast := fastpath.Of(f); {
	case fast == nil:
	case len(r.stages) == 0:
		r.source, r.frame = f, fast
		return fast
	case r.columns == nil && fast.Shape().Format == r.frame.Shape().Format:
		return fast.Behind(&r.builder, r.source).(fastpath.Frame)
	case r.columns != nil && r.writes(fast.Shape()):
		return &input{run: r, step: len(r.stages)}
	}
	return nil
}

// compile returns nil if in is nil, or if a part of p has no instruction.
func (r *Run) compile(p *expression.Program, in typed.Input) *typed.Register {
	if in == nil {
		return nil
	}
	return r.builder.Compile(r.frame.Code(p), in)
}

// rename compiles a map with named columns, and reports whether it could. Its columns become the
// row that the later steps read.
func (r *Run) rename(p *step.Project) bool {
	in, columns := r.input(p.Frame), make([]column, len(p.Values))
	if in == nil {
		return false
	}
	for i, value := range p.Values {
		if p.Schema.Columns[i].Unread { // no later step reads the column, so it is always null
			columns[i].value = r.builder.Constant(row.Value{})
			continue
		}
		columns[i] = r.column(value, p.Schema.Columns[i].Type, in)
		if columns[i].value == nil {
			return false
		}
	}
	r.writer = newWriter(p.Schema, columns)
	return true
}

// column compiles one column of a map. A copied field stays unparsed where that is possible: a
// member of the JSON value keeps its text, and an int column of an earlier map keeps its register,
// which may be lazy. The field value of the result is nil if p cannot be compiled.
func (r *Run) column(p *expression.Program, t row.Type, in typed.Input) column {
	if fast, ok := in.(fastpath.Frame); ok {
		if x := fast.Verbatim(&r.builder, p, t); x != nil {
			return column{x, t == row.Any}
		}
	} else if code := r.frame.Code(p); code != nil && code.Copies != nil && t == row.Int {
		if i := r.schema.Index(code.Copies.Name()); i >= 0 && r.schema.Columns[i].Type == t {
			return r.columns[i]
		}
	}
	// Only the first step has the record loaded in its frame. So only there can an expression without
	// instructions be evaluated in the ordinary way, which Frame.Compile falls back to.
	if len(r.stages) == 0 {
		return store(&r.builder, r.frame.Compile(&r.builder, p), t)
	}
	return store(&r.builder, r.compile(p, in), t)
}

// rekey compiles step.Rekey, and writes the key in canonical form. A key with the rules of key form
// 0 (expression.Program.Legacy) has no instructions, so it is never fused.
func (r *Run) rekey(key *typed.Register) bool {
	return r.builder.Emit("", func(*typed.Register) typed.Instruction {
		var buf []byte
		return func() bool {
			var err error
			text := key.Value.Text()
			// A string, the JSON text of an int, and a list that is known to be canonical already
			// have the bytes of the key. A null key takes the general path.
			if key.Value.Kind() == row.IsInt && key.JSON != nil {
				text = key.JSON
			} else if key.Value.Kind() != row.IsString && !key.Canonical {
				buf, err = key.Value.AppendCanonical(buf[:0])
				text = buf
			}
			r.record.Key, r.record.Group = format.Copy(r.batch, text), record.NoGroup
			return err == nil && !key.Value.IsNull()
		}
	}, key) != nil
}

// rekeyAndPrune compiles a key change that prunes. Only the first step qualifies, because its frame
// has the scan of the value. No step may follow: if its instruction failed, the record would take
// the general path from the start, which needs the value as it was before the pruning.
func (r *Run) rekeyAndPrune(k *prune.KeyChange) bool {
	if len(r.stages) > 0 || !r.rekey(r.compile(k.Rekey.Key, r.input(k.Rekey.Frame))) {
		return false
	}

	r.prunes = true
	return r.builder.Emit("", func(*typed.Register) typed.Instruction {
		return func() bool {
			r.record.Value = k.Prune(r.batch, r.record.Value)
			return true
		}
	}) != nil
}
