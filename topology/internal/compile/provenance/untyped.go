package provenance

import (
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/described"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// A blueprint lacks the types of fields, unless an expression states them. Equal terms then give equal
// values if the sources declare the same types. A changed declaration shows in the stored type of an
// accumulator and in the meaning of a key, which are compared with and without a renamed column.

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

func (in Input) tracer() *tracer { return &tracer{pipeline: in.Pipeline, guesses: true} }

func differs(is, was *Term) bool { return (was != nil || is != nil) && !is.Continues(was) }

// expression returns the Term of a stored expression in either language.
func (r *tracer) expression(streams []string, text string) *Term {
	if e := described.SQL(text); e != nil {
		return r.value(streams, e)
	}
	return r.untyped(streams, expression.Parse(text))
}

func (r *tracer) untyped(streams []string, n scalar.Node) *Term {
	switch n := n.(type) {
	case scalar.Const:
		return &Term{op: expr.Literal, name: n.Type.String() + ":" + n.Text}
	case scalar.Column:
		return r.column(streams, n)
	case scalar.Opaque:
		return r.untyped(streams, n.Syntax)
	case scalar.Call:
		if e := innerSQL(n); e != nil {
			return r.value(streams, e)
		}
		if n.Fn == "weir.sql" && !r.guesses { // its text states no types, and hides the fields that it reads
			return nil
		}

		t := &Term{op: expr.Call, name: n.Fn}
		for _, arg := range n.Args {
			t.args = append(t.args, r.untyped(streams, arg))
		}
		return known(t)
	}
	return nil
}

// innerSQL reads a call sql("...") that is an argument, as in an aggregate. It returns nil for any other.
func innerSQL(call scalar.Call) *expr.Expr {
	if call.Fn != "weir.sql" || len(call.Args) != 1 {
		return nil
	}

	text, _ := call.Args[0].(scalar.Const)
	return expression.TypedSQL(text.Text)
}

func (r *tracer) column(streams []string, c scalar.Column) *Term {
	var t *Term
	members := c.Path[1:]
	switch {
	case r.joinOf(streams) != nil && len(members) > 0:
		t = r.field(streams, c.Name()+"."+members[0].Name, types.Type{})
		members = members[1:]
	case c.Kind == scalar.Field:
		t = r.field(streams, c.Name(), types.Type{})
	case r.guesses: // a blueprint does not show where a key or a timestamp changes
		t = &Term{op: expr.Part, name: c.Name()}
	}

	if c.ViaValue && !r.guesses { // value.total may ignore the declared type
		t = call("value", t)
	}

	for _, step := range members {
		if step.Optional && !r.guesses {
			t = call("?", t)
		}
		t = call("."+step.Name, t)
	}
	return t
}

func call(name string, arg *Term) *Term {
	return known(&Term{op: expr.Call, name: name, args: []*Term{arg}})
}

// copiedField returns the field that a stored expression only names, or "".
func copiedField(text string) string {
	c, _ := expression.Parse(text).(scalar.Column)
	if c.Kind != scalar.Field || len(c.Path) != 1 || c.ViaValue {
		return ""
	}
	return c.Name()
}

const storedName = "stored"

// stored returns the Term of a column that t computes. As an operand, that column can differ from its
// expression: 0.1 is a decimal beside a decimal, and a float in a column.
func (r *tracer) stored(t *Term) *Term {
	if r.guesses {
		return t
	}
	return call(storedName, t)
}

// unstored reverses stored for a Term that is no operand.
func (t *Term) unstored() *Term {
	if t != nil && t.op == expr.Call && t.name == storedName {
		return t.args[0]
	}
	return t
}
