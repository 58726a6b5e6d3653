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
	case scalar.Opaque:
		return r.untyped(streams, n.Syntax)
	case scalar.Call:
		if e := innerSQL(n); e != nil {
			return r.value(streams, e)
		}

		t := &Term{op: check.Call, name: n.Fn}
		for _, arg := range n.Args {
			t.args = append(t.args, r.untyped(streams, arg))
		}
		return known(t)
	}
	return nil
}

// innerSQL reads a call sql("...") that is an argument, as in an aggregate. It returns nil for any other.
func innerSQL(call scalar.Call) *check.Expr {
	if call.Fn != "weir.sql" || len(call.Args) != 1 {
		return nil
	}

	text, _ := call.Args[0].(scalar.Const)
	return expression.TypedSQL(text.Text)
}

func (r *tracer) column(streams []string, c scalar.Column) *Term {
	t := &Term{op: check.Part, name: c.Name()}
	members := c.Path[1:]
	if r.joinOf(streams) != nil && len(members) > 0 {
		t = r.field(streams, c.Name()+"."+members[0].Name, types.Type{})
		members = members[1:]
	} else if c.Kind == scalar.Field {
		t = r.field(streams, c.Name(), types.Type{})
	}

	for _, step := range members {
		t = known(&Term{op: check.Call, name: "." + step.Name, args: []*Term{t}})
	}
	return t
}
