// Package provenance follows the expressions of a blueprint back to the fields of its sources.
// Two pipelines can then be compared whatever views, aliases and lookups lie on the way.
package provenance

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/described"
)

// Term is a computation over the records of sources. A nil Term is unknown.
type Term struct {
	op     expr.Op
	name   string
	result types.Type
	args   []*Term
}

// maxSteps limits the work for one Term, whose size can double with each operator.
const maxSteps = 1024

// Value returns what an expression computes from the records of the streams.
func Value(b *blueprint.Blueprint, streams []string, expression string) *Term {
	return (&tracer{pipeline: b}).expression(streams, expression).unstored()
}

// Selection returns what decides which records of the sources reach the streams.
func Selection(b *blueprint.Blueprint, streams []string) *Term {
	return (&tracer{pipeline: b}).selection(streams)
}

// Continues reports whether t is known to give the values that was has given. Its fields may have
// wider types. Arithmetic may not, because it overflows at another value.
func (t *Term) Continues(was *Term) bool {
	if t == nil || was == nil || t.op != was.op || t.name != was.name {
		return false
	}

	sameType := t.result == was.result || t.op != expr.Call && t.op != expr.Cast && Holds(t.result, was.result)
	return sameType && slices.EqualFunc(t.args, was.args, (*Term).Continues)
}

// Holds reports whether wide has each value of narrow, in the same stored form.
func Holds(wide, narrow types.Type) bool {
	switch {
	case wide.IsInteger() && narrow.IsInteger():
		return wide.Kind >= narrow.Kind
	case wide.Kind == types.Decimal && narrow.Kind == types.Decimal:
		return wide.Scale == narrow.Scale && wide.Precision >= narrow.Precision
	}
	return wide == narrow
}

// Unwidened returns e without the outer casts that change no value.
func Unwidened(e *expr.Expr) *expr.Expr {
	for e.Op == expr.Cast && Holds(e.Type, e.Args[0].Type) {
		e = e.Args[0]
	}
	return e
}

type tracer struct {
	pipeline *blueprint.Blueprint
	steps    int
	// guesses is true if the terms only have to show changes. Equal terms then prove nothing.
	guesses bool
}

// known returns t, or nil if one of its arguments is unknown.
func known(t *Term) *Term {
	if slices.Contains(t.args, nil) {
		return nil
	}
	return t
}

// union returns the Term for the records of all streams.
func (r *tracer) union(streams []string, of func(stream string) *Term) *Term {
	r.steps++
	if r.steps > maxSteps {
		return nil
	}
	if len(streams) == 1 {
		return of(streams[0])
	}

	t := &Term{op: expr.Call, name: "union"}
	for _, stream := range streams {
		t.args = append(t.args, of(stream))
	}
	return known(t)
}

func (r *tracer) value(streams []string, e *expr.Expr) *Term {
	if e == nil {
		return nil
	}

	e = Unwidened(e)
	switch {
	case e.Op == expr.Field:
		return r.field(streams, e.Name, e.Type)
	case e.Op == expr.Part && !r.guesses && (e.Name != "METADATA" || e.Args[0].Name != expr.Tombstone):
		return nil // a blueprint does not show where a key or a timestamp changes
	}

	t := &Term{op: e.Op, name: e.Name, result: e.Type}
	for _, arg := range e.Args {
		t.args = append(t.args, r.value(streams, arg))
	}
	return known(t)
}

func (r *tracer) field(streams []string, name string, as types.Type) *Term {
	if join := r.joinOf(streams); join != nil {
		return r.sideField(join, name, as)
	}

	return r.union(streams, func(stream string) *Term {
		o := r.pipeline.Operator(stream)
		if o == nil {
			declared := name + ":" + r.pipeline.Times[stream+"."+name]
			return known(&Term{op: expr.Field, name: declared, result: as, args: []*Term{r.source(stream)}})
		}
		if described.OnlySelects(o) {
			return r.field(o.From, name, as)
		}

		fields := described.FieldsOf(o)
		text := fields.Expression(name)
		if left := described.LeftField(text); left != "" && r.lookup(o) != nil {
			return r.field(o.From[:len(o.From)-1], left, as)
		}
		if e := described.SQL(text); e != nil && described.Maps(o) && Holds(as, e.Type) {
			return r.value(o.From, e)
		}

		switch copied := copiedField(text); {
		case described.Maps(o) && copied != "":
			return r.field(o.From, copied, as)
		case described.Maps(o) && as.Kind == types.Invalid:
			return r.stored(r.expression(o.From, text))
		case !r.guesses:
			return nil
		case fields.OnlyEdits && text == "":
			return r.field(o.From, name, as)
		case as.Kind == types.Invalid && fields.OnlyEdits:
			return r.expression(o.From, text)
		}
		return r.otherField(o, name, as)
	})
}

func (r *tracer) source(name string) *Term {
	s := r.pipeline.Source(name)
	if s == nil {
		return nil
	}
	return &Term{op: expr.Part, name: name + ":" + s.Format}
}

func (r *tracer) selection(streams []string) *Term {
	return r.union(streams, func(stream string) *Term {
		o := r.pipeline.Operator(stream)
		if o == nil {
			return r.source(stream)
		}
		if described.Maps(o) || r.guesses && described.FieldsOf(o).OnlyEdits {
			return r.selection(o.From)
		}
		if l := r.lookup(o); l != nil && l.OneForEach() {
			return r.selection(o.From[:len(o.From)-1])
		}

		condition, isFilter := described.Condition(o)
		if !isFilter {
			return r.otherSelection(o)
		}
		args := []*Term{r.expression(o.From, condition), r.selection(o.From)}
		return known(&Term{op: expr.Call, name: "filter", args: args})
	})
}

// joinState is the verb.State of a join.
type joinState interface {
	// LooksUp reports whether each result stems from a record of the left side.
	LooksUp() bool
	// OneForEach reports whether a lookup has exactly one result for each record.
	OneForEach() bool
}

// lookup returns the state of o if that is a lookup, and otherwise nil.
func (r *tracer) lookup(o *blueprint.OperatorBlueprint) joinState {
	state, _ := blueprint.StateOf(blueprint.VerbsOf(r.pipeline), o) // an unknown state is no lookup
	if j, ok := state.(joinState); ok && j.LooksUp() {
		return j
	}
	return nil
}
