// Package provenance follows the expressions of a plan back to the fields of its sources.
// Two pipelines can then be compared whatever views, aliases and lookups lie on the way.
//
// Suppose that sum(p) after map: {p: price} becomes sum(cost) after map: {cost: price}. Both have
// the [Term] "price of orders", so the stored sums continue. There are three kinds of answer. To "pass"
// a verb is to follow a value upstream through an operator with that verb.
//
//	an exact Term   proves equal values, but passes only maps, filters and lookups
//	a guessed Term  passes all verbs, and is only good for warnings (guesses.go)
//	an Identity     passes all verbs, and proves equal keys (key.go)
//
// The package uses these terms; ../doc.go has more:
//   - A blueprint is the description of a pipeline that checkpoints store. Each of its operators
//     has a steps.Step, which tells with expression trees what the operator computes.
//   - A step is Partial if it was parsed from a plan of version 0, and so lacks types and
//     perhaps keys.
//   - A lookup is a join that adds the current row of a table to each record of a stream.
//   - An added verb is one from a Go program that embeds Weir.
package provenance

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// Term is an expression tree whose leaves are constants and sources. Behind map: {p: price}, p + 1
// is a call of + with the field price of orders and the constant 1. A nil Term is unknown.
type Term struct {
	// op is the kind of the node, and name tells which field, function, constant or source it is.
	op   steps.Op
	name string
	// result is the SQL type, if any.
	result string
	args   []*Term
}

// maxSteps limits the work for one Term, whose size can double with each operator.
const maxSteps = 1024

// Value returns what an expression computes from the records of the streams.
//
// Only the terms of SQL expressions include the types of their fields. For any other expression,
// equal terms mean equal values only if the sources still declare the same types. A changed
// declaration is detected elsewhere, because it changes the stored type of an accumulator.
func Value(b *blueprint.Blueprint, streams []string, e steps.Tree) *Term {
	t := (&tracer{pipeline: b}).value(streams, e)
	// Reading a computed column can differ from writing its expression in place only if further
	// operations use the value; see storedName. So the outermost term needs no such mark.
	if t != nil && t.op == steps.Call && t.name == storedName {
		return t.args[0]
	}
	return t
}

// KeyValue returns what the key of o computes from the records of the sources. It walks upstream to
// the operator that sets the key. The result is nil if it first meets a source, a union, a verb
// that changes the key of its results, or a step of plan version 0 (Partial) with an unknown key.
func KeyValue(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) *Term {
	for !o.Step.Keys[verb.Left].Given() {
		if o.Step.Partial || len(o.From) != 1 {
			return nil
		}
		o = b.Operator(o.From[0])
		if o == nil || o.Step.ResultKey != "" {
			return nil
		}
	}
	// Decimal is part of the term, because the string "1.50" and the decimal 1.50 are different keys.
	key := o.Step.Keys[verb.Left]
	return call(fmt.Sprint("key with decimals: ", key.Decimal), Value(b, o.Sides()[verb.Left], key.Tree))
}

// Selection returns what decides which records of the sources reach the streams. For a filter over
// orders, that is the condition of the filter and the source. The result is nil if it is unknown.
func Selection(b *blueprint.Blueprint, streams []string) *Term {
	return (&tracer{pipeline: b}).selection(streams)
}

// Continues reports whether t is known to give the same values as the term of the stored pipeline
// (was). A field may have a wider type than before. A call or a cast may not, because arithmetic in
// a wider type overflows at another value.
func (t *Term) Continues(was *Term) bool {
	if t == nil || was == nil || t.op != was.op || t.name != was.name {
		return false
	}
	sameType := t.result == was.result || t.op != steps.Call && t.op != steps.Cast && holds(t.result, was.result)
	return sameType && slices.EqualFunc(t.args, was.args, (*Term).Continues)
}

// Holds reports whether wide has each value of narrow, in the same stored form. BIGINT holds INT.
// DECIMAL(12, 2) holds DECIMAL(10, 2), but not DECIMAL(10, 1).
func Holds(wide, narrow types.Type) bool {
	switch {
	case wide.IsInteger() && narrow.IsInteger():
		// The kinds of integers are declared in ascending width.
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

// holds reports whether the type named wide has each value of the type named narrow, in the same
// stored form.
func holds(wide, narrow string) bool {
	if wide == narrow {
		return true
	}
	// Parse each type name by checking a made-up field of that type.
	a, b := expression.TypedSQL("field::"+wide), expression.TypedSQL("field::"+narrow)
	return a != nil && b != nil && Holds(a.Type, b.Type)
}

// tracer builds one Term by walking from a stream towards the sources.
type tracer struct {
	pipeline *blueprint.Blueprint
	// steps counts the calls of union so far, up to maxSteps.
	steps int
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

// call returns the Term of a function over args, or nil if one of them is unknown.
func call(name string, args ...*Term) *Term {
	return known(&Term{op: steps.Call, name: name, args: args})
}

// union combines the Terms that of gives for the streams. It returns nil once the tracer has
// exceeded maxSteps.
func (r *tracer) union(streams []string, of func(stream string) *Term) *Term {
	r.steps++
	if r.steps > maxSteps {
		return nil
	}
	if len(streams) == 1 {
		return of(streams[0])
	}
	var terms []*Term
	for _, stream := range streams {
		terms = append(terms, of(stream))
	}
	return call("union", terms...)
}

// value returns the Term of an expression over the streams, or nil if that is unknown. A cast that
// changes no value, as from INT to BIGINT, is left out. So is an Opaque node, which only tells
// which interpreter runs its argument. A guess also ignores an Access node, such as the ? in a?.b,
// and takes a name that reads the key (NamedKey) for a field.
func (r *tracer) value(streams []string, e steps.Tree) *Term {
	switch {
	case e.Op == steps.Field, e.Op == steps.NamedKey && r.guesses:
		return r.field(streams, e.Name, e.Type)
	case e.Op == steps.Cast && holds(e.Type, e.Arg(0).Type), e.Op == steps.Opaque, e.Op == steps.Access && r.guesses:
		return r.value(streams, e.Arg(0))
	case !e.Known(), !r.guesses && readsBeyondFields(e):
		return nil
	}
	t := &Term{op: e.Op, name: e.Name, result: e.Type}
	for _, arg := range e.Args {
		t.args = append(t.args, r.value(streams, arg))
	}
	return known(t)
}

// readsBeyondFields reports whether the node e may read something that a Term cannot follow, such
// as the key or the timestamp. The test for a tombstone does not count, because it only asks
// whether the record has a value. The SQL compiler uses it in the filters that drop tombstones.
func readsBeyondFields(e steps.Tree) bool {
	if e.Op == steps.Attribute {
		return e.Name != "metadata" || e.Arg(0).Name != expr.Tombstone
	}
	return e.Op == steps.NamedKey || e.Op == steps.Variable || e.Op == steps.Unchecked
}

// storedName is the name of a made-up call that wraps the term of a column that a map has computed.
// Without it, reading the column would equal writing its expression in place, although the results
// can differ. In price * 0.1 with a decimal price, 0.1 is an exact decimal. But if a map first puts
// 0.1 into a column, it is a float.
const storedName = "stored"

// field returns the Term of a field that is read as the given SQL type, if any.
func (r *tracer) field(streams []string, name, as string) *Term {
	// Only a guess follows the expressions of a join, whose fields have names such as left.id.
	if join := r.joinOf(streams); join != nil {
		return r.sideField(join, name, as)
	}
	return r.union(streams, func(stream string) *Term {
		if o := r.pipeline.Operator(stream); o != nil {
			return r.result(o, name, as)
		}
		// The declared form of a time, such as timestamp(6), changes the values of the field.
		declared := name + ":" + r.pipeline.Times[stream+"."+name]
		return known(&Term{op: steps.Field, name: declared, result: as, args: []*Term{r.source(stream)}})
	})
}

// result returns the Term of one field in the results of o, or nil if that is unknown. as is the
// SQL type with which the field is read, or "". An exact term passes a step that only drops
// records, a lookup that copies a left field, and a map.
func (r *tracer) result(o *blueprint.OperatorBlueprint, name, as string) *Term {
	c, maps := o.Step.Column(name), o.Step.Kind == steps.Map
	switch side, left := expression.SideOf(c.Tree.Copied()); {
	case o.Step.OnlySelects():
		return r.field(o.From, name, as)
	// The column of a lookup only copies a field of its left side, as left.id does. Copied returns
	// the name of the field if the tree is a bare field outside of SQL, and otherwise "".
	case side == verb.Left && left != "" && r.lookup(o) != nil:
		return r.field(o.Sides()[verb.Left], left, as)
	// The map computes the column in SQL, which gives the tree a type, and the reader's type holds
	// each of its values.
	case maps && c.Tree.Type != "" && holds(as, c.Tree.Type):
		return r.value(o.From, c.Tree)
	// The map only renames a field, as map: {p: price} does. c.Type is the type in which a result is
	// stored, and is empty if the field is copied as it is.
	case maps && c.Tree.Copied() != "" && c.Type == "":
		return r.field(o.From, c.Tree.Name, as)
	case r.guesses:
		return r.guessResult(o, name, as)
	// The map computes the column, and it is read without a SQL type.
	case maps && as == "":
		return call(storedName, r.value(o.From, c.Tree))
	}
	return nil
}

// source returns the Term for the records of a source, which covers its name and its format. It
// returns nil for an unknown source.
func (r *tracer) source(name string) *Term {
	s := r.pipeline.Source(name)
	if s == nil {
		return nil
	}
	return &Term{op: steps.Attribute, name: name + ":" + s.Format}
}

// selection returns the Term for the conditions that a record has passed on its way to the streams.
func (r *tracer) selection(streams []string) *Term {
	return r.union(streams, func(stream string) *Term {
		o := r.pipeline.Operator(stream)
		if o == nil {
			return r.source(stream)
		}
		switch l := r.lookup(o); {
		case o.Step.Kind == steps.Map, r.guesses && o.Step.OnlyEdits():
			return r.selection(o.From)
		case l != nil && l.OneForEach():
			return r.selection(o.Sides()[verb.Left])
		case o.Step.Kind == steps.Filter:
			return call("filter", r.value(o.From, o.Step.Own().Tree), r.selection(o.From))
		case r.guesses:
			return r.guessSelection(o)
		}
		return nil
	})
}

// joinState is implemented by the verb.State of a join. tracer.lookup tests for it.
type joinState interface {
	// LooksUp reports whether each result stems from a record of the left side.
	LooksUp() bool
	// OneForEach reports whether a lookup has exactly one result for each record.
	OneForEach() bool
}

// lookup returns the state of o if that is a lookup, and otherwise nil.
func (r *tracer) lookup(o *blueprint.OperatorBlueprint) joinState {
	state, _ := blueprint.StateOf(r.pipeline.Verbs(), o) // an unknown state is no lookup
	if j, ok := state.(joinState); ok && j.LooksUp() {
		return j
	}
	return nil
}
