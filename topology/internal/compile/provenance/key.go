package provenance

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Identity names how a value follows from the columns of the sources, with one digest for each way in
// which records can get it. It is nil if that is unknown. It is never stored.
type Identity []string

// Equal reports whether both identities are known, and the same.
func (id Identity) Equal(other Identity) bool { return id != nil && slices.Equal(id, other) }

// Within reports whether id is known, and other has each of its ways.
func (id Identity) Within(other Identity) bool { return either(id, other).Equal(other) }

// derived returns the identity of a computation.
func derived(label string, parts ...Identity) Identity {
	if slices.ContainsFunc(parts, Identity.unknown) {
		return nil
	}
	return Identity{digest.Of(fmt.Appendf(nil, "%q%v", label, parts))}
}

func either(ways ...Identity) Identity {
	if slices.ContainsFunc(ways, Identity.unknown) {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(ways...))))
}

func (id Identity) unknown() bool { return id == nil }

// Lineage derives the identities in one plan. Unlike a Term, an Identity passes every verb, and does not
// tell the sources apart: an operator may read the same key from another source.
type Lineage struct {
	plan *blueprint.Blueprint
	// ignored has the input columns that affect nothing, by operator.
	ignored map[string][]string
	// shallow is true if a field stands for its name.
	shallow bool
	known   map[read]Identity
}

// read is a part of the records of a stream. With the Op Attribute, it is the key or the whole value.
type read struct {
	stream string
	op     steps.Op
	name   string
}

// NewLineage returns the lineage of b, without some input columns of some operators.
func NewLineage(b *blueprint.Blueprint, ignored map[string][]string) *Lineage {
	return &Lineage{plan: b, ignored: ignored, known: map[read]Identity{}}
}

// KeyExpression returns the identity of the expressions that have set the key of a step, whatever
// their fields mean.
func KeyExpression(b *blueprint.Blueprint, step *blueprint.OperatorBlueprint) Identity {
	l := NewLineage(b, nil)
	l.shallow = true
	return l.Key(step)
}

// Key returns the identity of the key by which an operator or a stage stores its state.
func (l *Lineage) Key(step *blueprint.OperatorBlueprint) Identity {
	owner := l.plan.Operator(stepname.Owner(step.Name))
	switch {
	case step.StateKind == stage.Order && owner != nil:
		return l.Key(owner)
	case stage.IsKind(step.StateKind):
		return l.formerKey(step.From)
	case joins(step):
		return derived("matched", l.sideKey(step, verb.Left), l.sideKey(step, verb.Right))
	}
	return l.sideKey(step, verb.Left)
}

func (l *Lineage) sideKey(o *blueprint.OperatorBlueprint, side int) Identity {
	streams := blueprint.Sides(o)[side]
	switch key := o.Step.Keys[side]; {
	case key.Given():
		return l.value(key, func(op steps.Op, name string) Identity { return l.read(streams, op, name) })
	case o.Step.Partial:
		return nil
	}
	return l.formerKey(streams)
}

func (l *Lineage) formerKey(streams []string) Identity {
	return l.read(streams, steps.Attribute, dag.RecordKey)
}

// scope returns the identity of a field, of the key or of the whole value, as an expression sees it.
type scope func(op steps.Op, name string) Identity

// scopeOf returns the scope of the verb of o.
func (l *Lineage) scopeOf(o *blueprint.OperatorBlueprint) scope {
	inputs := blueprint.Sides(o)
	return func(op steps.Op, name string) Identity {
		side, field := expression.SideOf(name)
		switch {
		case op == steps.Attribute && name == dag.RecordKey:
			return l.Key(o)
		case op == steps.Attribute, joins(o) && side < 0:
			return derived(name, l.wholeInput(o))
		case !joins(o):
			return l.read(o.From, op, name)
		case field == "" || expression.Attribute(field):
			return derived(name, l.read(inputs[side], steps.Attribute, dag.WholeValue), l.formerKey(inputs[side]))
		}
		return derived(dag.SideNames[side], l.read(inputs[side], op, field))
	}
}

func (l *Lineage) value(v steps.Value, in scope) Identity {
	switch {
	case !v.Tree.Known():
		return derived(v.Text)
	case v.Type == "" && !v.Decimal:
		return l.tree(v.Tree, in)
	}
	return derived(fmt.Sprint(v.Type, v.Decimal), l.tree(v.Tree, in))
}

func (l *Lineage) tree(t steps.Tree, in scope) Identity {
	var parts []Identity
	switch {
	case l.shallow:
	case t.Copied() != "":
		return in(steps.Field, t.Name)
	case t.Op == steps.Field, t.Op == steps.Variable:
		parts = append(parts, in(steps.Field, t.Name))
	case t.Op == steps.NamedKey, t.Op == steps.Attribute && t.Name == dag.RecordKey:
		parts = append(parts, in(steps.Attribute, dag.RecordKey))
	case t.Op == steps.Attribute && t.Name == dag.WholeValue:
		parts = append(parts, in(steps.Attribute, dag.WholeValue))
	case t.Op == steps.Unchecked:
		return nil
	}
	for _, arg := range t.Args {
		parts = append(parts, l.tree(arg, in))
	}
	return derived(fmt.Sprintf("%s %q %s", t.Op, t.Name, t.Type), parts...)
}

func (l *Lineage) read(streams []string, op steps.Op, name string) Identity {
	var ways []Identity
	for _, stream := range streams {
		r := read{stream, op, name}
		if _, done := l.known[r]; !done {
			l.known[r] = l.derive(r)
		}
		ways = append(ways, l.known[r])
	}
	return either(ways...)
}

func (l *Lineage) derive(r read) Identity {
	switch o := l.plan.Operator(r.stream); {
	case o == nil:
		return l.ofSource(r)
	case r.op == steps.Field:
		return l.field(o, r.name)
	case r.name == dag.RecordKey:
		return l.resultKey(o)
	default:
		return l.wholeResult(o)
	}
}

func (l *Lineage) ofSource(r read) Identity {
	label := string(r.op) + " " + r.name
	switch {
	case r.op == steps.Field:
		label += ":" + l.plan.Times[r.stream+"."+r.name]
	case r.name == dag.RecordKey:
		label += ":" + blueprint.DecodedKey(l.plan, r.stream)
	default:
		label += fmt.Sprint(l.plan.Times)
	}
	return derived(label)
}

func (l *Lineage) resultKey(o *blueprint.OperatorBlueprint) Identity {
	switch s := o.Step; {
	case s.Partial && s.Kind != steps.Aggregate:
		return nil
	case s.ResultKey == "":
		return l.sideKey(o, verb.Left)
	case s.ResultKey == steps.LeftKey:
		return l.formerKey(blueprint.Sides(o)[verb.Left])
	case l.shallow:
		return derived(string(s.Kind))
	case s.Kind == steps.Join, s.Kind == steps.FlatMap:
		return derived(string(s.Kind), l.Key(o))
	}
	return derived("key", l.Computation(o))
}

func (l *Lineage) field(o *blueprint.OperatorBlueprint, name string) Identity {
	switch s, c := o.Step, o.Step.Column(name); {
	case s.Passes && !slices.Contains(s.Edited, name):
		return l.read(o.From, steps.Field, name)
	case s.Kind == steps.Added:
	case c.Tree.Known():
		return l.value(c, l.scopeOf(o))
	case s.Columns != nil && !c.Given(): // the bounds of a window, or the named key
		return derived("implicit "+name, l.resultKey(o))
	}
	return derived("field "+name, l.wholeResult(o), l.resultKey(o)) // a join reads a named key as a field
}

func (l *Lineage) wholeResult(o *blueprint.OperatorBlueprint) Identity {
	if o.Step.Passes && o.Step.Edited == nil {
		return l.wholeInput(o)
	}
	parts := []Identity{l.Computation(o), l.values(o, o.Step.Columns)}
	if o.Step.Passes || o.Step.ReadsAll {
		parts = append(parts, l.wholeInput(o))
	}
	return derived("results", parts...)
}

// Computation returns the identity of the verb and the options of an operator.
func (l *Lineage) Computation(o *blueprint.OperatorBlueprint) Identity {
	if o.Step.Partial || o.Step.Hidden {
		return nil
	}
	var parts []Identity
	if o.HasState() || o.Step.ReadsAll {
		parts = append(parts, l.Key(o))
	}
	options := o.Step.Effective(verb.RoleSelection)
	if o.Step.Kind == steps.Added { // its option order may mean anything
		options = o.Step.Options
	}
	for _, option := range options {
		parts = append(parts, derived(option.Path, l.values(o, option.Values)))
	}
	return derived(string(o.Step.Kind), parts...)
}

func (l *Lineage) values(o *blueprint.OperatorBlueprint, list []steps.Value) Identity {
	var parts []Identity
	for _, v := range list {
		parts = append(parts, derived(v.Name, l.value(v, l.scopeOf(o))))
	}
	return derived("values", parts...)
}

func (l *Lineage) wholeInput(o *blueprint.OperatorBlueprint) Identity {
	var parts []Identity
	switch inputs := o.Step.Inputs; {
	case joins(o):
		for _, streams := range blueprint.Sides(o) {
			parts = append(parts, l.read(streams, steps.Attribute, dag.WholeValue))
		}
	case len(inputs) == 0 || inputs[0].Columns == nil:
		return l.read(o.From, steps.Attribute, dag.WholeValue)
	default:
		for _, c := range inputs[0].Columns {
			if !slices.Contains(l.ignored[o.Name], c[0]) {
				parts = append(parts, derived(c[0], l.read(o.From, steps.Field, c[0])))
			}
		}
	}
	return derived("input", parts...)
}
