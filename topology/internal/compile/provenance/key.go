package provenance

import (
	"fmt"
	"regexp"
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

// State can continue only under the same keys. The text of a key does not prove that: key: shop
// gives other keys once a map upstream changes from shop: store to shop: lower(store). So this file
// hashes the tree of the key, with the hash of its definition in place of each field, back to the
// sources. Equal hashes prove that equal source records get equal keys. results.go has the rules
// for passing one operator.

// Identity tells how a value is computed from the columns of the sources. It has one digest for
// each way in which a record can get the value: behind a union of map: {k: a} and map: {k: b}, k
// has two ways. A nil Identity means that the computation is unknown. Identities are never stored.
type Identity []string

// Equal reports whether both identities are known, and the same.
func (id Identity) Equal(other Identity) bool { return id != nil && slices.Equal(id, other) }

// Within reports whether id is known, and other has each of its ways.
func (id Identity) Within(other Identity) bool { return either(id, other).Equal(other) }

// derived returns the identity of the computation called label over parts. It is unknown if any
// part is.
func derived(label string, parts ...Identity) Identity {
	if slices.ContainsFunc(parts, Identity.unknown) {
		return nil
	}
	return Identity{digest.Of(fmt.Appendf(nil, "%q%v", label, parts))}
}

// either returns the identity of a value that can come in any of several ways, as after a union.
func either(ways ...Identity) Identity {
	if slices.ContainsFunc(ways, Identity.unknown) {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(ways...))))
}

func (id Identity) unknown() bool { return id == nil }

// Lineage derives the identities in one plan. Unlike a Term, an Identity can be derived through
// every verb. It does not tell the sources apart, because an edit may make an operator read the
// same key from another source.
type Lineage struct {
	plan *blueprint.Blueprint
	// ignored has the input columns that affect nothing, by operator.
	ignored map[string][]string
	// shallow is true if fields are compared by name, and not followed to their definitions.
	shallow bool
	// byArguments is true if what added verbs declare about their results is ignored; see
	// ByArguments.
	byArguments bool
	// known caches the results of Lineage.derive.
	known map[read]Identity
	// copied has, by the digest of a map's column, the SQL field that the column only copies.
	copied map[string]sqlField
}

// sqlField is a field that is read as a SQL type.
type sqlField struct {
	sqlType string
	id      Identity
}

// part is what an expression reads of a record. With the op Field, it is a field. With Attribute,
// it is the record's key or its whole value, which expressions read under the names "key"
// (dag.RecordKey) and "value" (dag.WholeValue). With NamedKey, it is a field or else the key: after
// key: shop, the name shop can read the key.
type part struct {
	op   steps.Op
	name string
	// below is a path within the field, if only that member is read: [city] for address.city.
	below []string
}

var (
	recordKey  = part{op: steps.Attribute, name: dag.RecordKey}
	wholeValue = part{op: steps.Attribute, name: dag.WholeValue}
)

// read names a part of the records of a stream.
type read struct{ stream, part string }

// NewLineage returns the lineage of b. ignored has, by operator, the input columns that affect
// nothing. They are left out of the identity of the whole input.
func NewLineage(b *blueprint.Blueprint, ignored map[string][]string) *Lineage {
	return &Lineage{plan: b, ignored: ignored, known: map[read]Identity{}, copied: map[string]sqlField{}}
}

// ByArguments returns a lineage in which each result of an added verb depends on all its arguments.
// The verb's own description of a result is ignored. That description may change with a mere
// respelling, as from a+b to a + b, and the arguments then still prove the keys equal.
func (l *Lineage) ByArguments() *Lineage {
	other := NewLineage(l.plan, l.ignored)
	other.byArguments = true
	return other
}

// EventTime returns the identity of the event time that an operator sets.
func (l *Lineage) EventTime(o *blueprint.OperatorBlueprint) Identity {
	return l.origin(o, o.Step.Origins.EventTime)
}

// KeyExpression returns the identity of the expressions that have set the key of a step, whatever
// their fields mean. For key: shop, it stays the same when a map upstream redefines shop.
func KeyExpression(b *blueprint.Blueprint, step *blueprint.OperatorBlueprint) Identity {
	l := NewLineage(b, nil)
	l.shallow = true
	return l.Key(step)
}

// Key returns the identity of the key by which an operator or a stage stores its state. A stage
// is a step with state that belongs to an operator or a source, its owner. The stage Order sorts
// its owner's input after the owner's key has been set, so it has that key. Any other stage has the
// key of its input.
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

// sideKey returns the identity of the key that one side of o sets, or else of the one that it
// receives.
func (l *Lineage) sideKey(o *blueprint.OperatorBlueprint, side int) Identity {
	streams := o.Sides()[side]
	switch key := o.Step.Keys[side]; {
	case key.Given():
		return l.tree(key.Typed(), nil, func(p part) Identity { return l.read(streams, p) })
	// A plan of version 0 may not show that o sets a key.
	case o.Step.Partial:
		return nil
	}
	return l.formerKey(streams)
}

// formerKey returns the identity of the key with which the records of the streams arrive.
func (l *Lineage) formerKey(streams []string) Identity {
	return l.read(streams, recordKey)
}

// scope returns the identity of a field, of the key or of the whole value, as an expression sees it.
type scope func(part) Identity

// scopeOf returns the scope of the verb of o. In a join, left.id reads one field of a side, and
// left alone reads that side's whole value. A name without a side depends on both inputs.
func (l *Lineage) scopeOf(o *blueprint.OperatorBlueprint) scope {
	inputs := o.Sides()
	return func(p part) Identity {
		side, field := expression.SideOf(p.name)
		switch {
		case p.op == steps.Attribute && p.name == dag.RecordKey:
			return l.Key(o)
		case p.op == steps.Attribute, joins(o) && side < 0:
			return derived(p.name, l.wholeInput(o))
		case !joins(o):
			return l.read(o.From, p)
		case field == "" && p.below == nil:
			return derived(p.name, l.read(inputs[side], wholeValue))
		// An attribute such as left.key, or a member that is read from left alone, cannot be traced to
		// one field. It counts as depending on both the value and the key of that side.
		case field == "" || expression.Attribute(field):
			return derived(p.name, l.read(inputs[side], wholeValue), l.formerKey(inputs[side]))
		}
		return derived(dag.SideNames[side], l.read(inputs[side], part{op: steps.NamedKey, name: field}))
	}
}

// origin returns the identity of a tree of the verb of o, or nil for the zero tree.
func (l *Lineage) origin(o *blueprint.OperatorBlueprint, t steps.Tree) Identity {
	if !t.Known() {
		return nil
	}
	return l.tree(t, nil, l.scopeOf(o))
}

// tree returns the identity of the expression t: a hash of its outermost node and of the identities
// of its arguments. The function in returns the identity of each field that t reads.
//
// If only one member of the result of t is read, the parameter below has its path. For
// address.city, the field address is looked up with the path [city], so a step that sets
// address.zip does not count.
func (l *Lineage) tree(t steps.Tree, below []string, in scope) Identity {
	var parts []Identity
	var belowArgs []string
	switch {
	// A shallow lineage hashes the tree as it is written, and looks up no field.
	case l.shallow:
	// A plain copy adds nothing to the hash, so a field keeps its identity through a rename.
	// Copied is not empty if t is a bare field outside of SQL.
	case t.Copied() != "":
		return in(part{steps.Field, t.Name, below})
	case t.Op == steps.Member:
		belowArgs = append([]string{t.Name}, below...)
	// Access only marks how its argument is read, as in a?.b, so the path passes through it.
	case t.Op == steps.Access:
		belowArgs = below
	case t.Op == steps.Field, t.Op == steps.Variable:
		field := in(part{op: steps.Field, name: t.Name})
		if original := l.originalOf(field, t.Type); original != nil {
			return original
		}
		parts = append(parts, field)
	case t.Op == steps.NamedKey, t.Op == steps.Attribute && t.Name == dag.RecordKey:
		parts = append(parts, in(recordKey))
	case t.Op == steps.Attribute && t.Name == dag.WholeValue:
		parts = append(parts, in(wholeValue))
	// The expression may read any field, so nothing can be proved.
	case t.Op == steps.Unchecked:
		return nil
	}
	for _, arg := range t.Args {
		parts = append(parts, l.tree(arg, belowArgs, in))
	}
	return derived(fmt.Sprintf("%s %q %s", t.Op, t.Name, t.Type), parts...)
}

// originalOf returns the identity of the SQL field that a column copies, if the column is read in
// the type of that field. A view thus does not change the keys that it only passes on. The result
// is nil for any other column.
func (l *Lineage) originalOf(column Identity, as string) Identity {
	if len(column) != 1 || l.copied[column[0]].sqlType != as {
		return nil
	}
	return l.copied[column[0]].id
}

// read returns the identity of one part of the records in a union of streams, and caches it for
// each stream.
func (l *Lineage) read(streams []string, p part) Identity {
	var ways []Identity
	for _, stream := range streams {
		r := read{stream, fmt.Sprintf("%q", p)}
		if _, done := l.known[r]; !done {
			l.known[r] = l.derive(stream, p)
		}
		ways = append(ways, l.known[r])
	}
	return either(ways...)
}

// derive computes the identity of one part of a stream's records. Lineage.read caches it.
func (l *Lineage) derive(stream string, p part) Identity {
	switch o := l.plan.Operator(stream); {
	case o == nil:
		return l.ofSource(stream, p)
	case p.op != steps.Attribute:
		return l.field(o, p)
	case p.name == dag.RecordKey:
		return l.resultKey(o)
	default:
		return l.wholeResult(o)
	}
}

// ofSource returns the identity of a part of a source's records. It covers how the source decodes
// its key, and the types of the fields that the source declares as times (plan.Times), because both
// change the values.
func (l *Lineage) ofSource(source string, p part) Identity {
	switch {
	case p.op != steps.Attribute:
		return derived("field " + p.name + ":" + l.plan.Times[source+"."+p.name])
	case p.name == dag.RecordKey:
		return derived("key:" + withoutWidths(l.plan.DecodedKey(source)))
	}
	return derived(fmt.Sprint("value:", l.plan.Times))
}

// widths matches a quoted name, or the part of a SQL type that only limits the range of its numbers.
var widths = regexp.MustCompile("`[^`]*`|\\b(?:TINYINT|SMALLINT|BIGINT)\\b|\\bDECIMAL\\(\\d+")

// withoutWidths returns the description of a decoded key with one name for all integers, and without the
// precision of a decimal. A key has the same text in each type that holds it, given the same scale.
func withoutWidths(described string) string {
	return widths.ReplaceAllStringFunc(described, func(match string) string {
		switch match[0] {
		case '`':
			return match
		case 'D':
			return "DECIMAL("
		}
		return "INT"
	})
}
