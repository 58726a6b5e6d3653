package provenance

import (
	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/described"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// A blueprint lacks the types of fields, unless an expression states them. Without types, different
// terms still show a change, but equal ones prove nothing. They may cause a warning, and never keep state.

// Input is the input of an operator.
type Input struct {
	Pipeline *blueprint.Blueprint
	Streams  []string
}

// HasOtherRecords reports whether in seems to get other records of the sources than was.
func (in Input) HasOtherRecords(was Input) bool {
	return differs(in.tracer().selection(in.Streams), was.tracer().selection(was.Streams))
}

// HasOtherValues reports whether an expression seems to give other values over in than over was.
func (in Input) HasOtherValues(was Input, text string) bool {
	return differs(in.tracer().expression(in.Streams, text), was.tracer().expression(was.Streams, text))
}

func (in Input) tracer() *tracer { return &tracer{pipeline: in.Pipeline, followsUntyped: true} }

func differs(is, was *Term) bool { return (was != nil || is != nil) && !is.Continues(was) }

// untraced stands for the results of an operator such as a join, so that a change behind it still shows.
func untraced() *Term { return &Term{op: check.Call, name: "results"} }

// otherSelection is selection for an operator that is neither a filter nor a projection.
func (r *tracer) otherSelection(o *blueprint.OperatorBlueprint) *Term {
	if !r.followsUntyped {
		return nil
	}

	t := untraced()
	if described.OnlySelects(o) {
		t.args = []*Term{r.selection(o.From)}
	}
	return known(t)
}

// expression returns the Term of a stored expression in either language.
func (r *tracer) expression(streams []string, text string) *Term {
	if e := described.SQL(text); e != nil || !r.followsUntyped {
		return r.value(streams, e)
	}
	return r.untyped(streams, expression.Parse(text))
}

func (r *tracer) untyped(streams []string, n scalar.Node) *Term {
	switch n := n.(type) {
	case scalar.Const:
		return &Term{op: check.Literal, name: n.Type.String() + ":" + n.Text}
	case scalar.Column:
		return r.column(streams, n)
	case scalar.Call:
		t := &Term{op: check.Call, name: n.Fn}
		for _, arg := range n.Args {
			t.args = append(t.args, r.untyped(streams, arg))
		}
		return known(t)
	}
	return nil
}

func (r *tracer) column(streams []string, c scalar.Column) *Term {
	t := &Term{op: check.Part, name: c.Name()}
	if c.Kind == scalar.Field {
		t = r.field(streams, c.Name(), types.Type{})
	}

	for _, step := range c.Path[1:] {
		t = known(&Term{op: check.Call, name: "." + step.Name, args: []*Term{t}})
	}
	return t
}
