package provenance

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/verb"
)

// This file derives the identities of the results of one operator from those of its input.
//
// An identity is a hash of how a value follows from the sources; see key.go. It should cover no
// more than it must. Behind map: {a: x, b: y}, the identity of a covers only x, so an edit of b
// leaves state that is keyed by a valid. Where a step does not tell what a result depends on, the
// identity covers all its options. nil means unknown, and equals nothing.
//
// The origin of a result is the expression tree from which a step computes it; see
// steps/origins.go.

// resultKey returns the identity of the key of the results of o. An empty Step.ResultKey normally
// means that the results keep the key by which the verb processes its records. In a Partial step it
// proves nothing, because a plan of version 0 lacks that field.
func (l *Lineage) resultKey(o *blueprint.OperatorBlueprint) Identity {
	switch s := o.Step; {
	// An aggregate is the exception, because its results always have the key of their group.
	case s.Partial && s.Kind != steps.Aggregate:
		return nil
	case s.ResultKey == "":
		return l.sideKey(o, verb.Left)
	// The results get back the key that the left record had before the step. For example, an order
	// is joined by its shop, and the result has the order's ID as its key again.
	case s.ResultKey == steps.LeftKey:
		return l.formerKey(o.Sides()[verb.Left])
	// A shallow lineage (see KeyExpression) does not follow a key to its inputs, so only the verb
	// counts.
	case l.shallow:
		return derived(string(s.Kind))
	// A join and a flat_map make their keys by a fixed rule, such as the old key plus a position.
	// The fields that they compute do not affect those keys.
	case s.Kind == steps.Join, s.Kind == steps.FlatMap:
		return derived(string(s.Kind), l.Key(o))
	case s.Origins.Key.Known() && l.followsOrigins(s):
		return l.origin(o, s.Origins.Key)
	}
	return derived("key", l.computation(o))
}

// followsOrigins reports whether to use the origins that s declares for its results. A lineage from
// ByArguments ignores those of an added verb.
func (l *Lineage) followsOrigins(s *steps.Step) bool { return s.Kind != steps.Added || !l.byArguments }

// field returns the identity of one field of the results of o. If the results have no field of that
// name, the name may read their key, as shop does after a count by shop. The identity then depends
// on that key. A field without a known origin depends on the whole result.
func (l *Lineage) field(o *blueprint.OperatorBlueprint, p part) Identity {
	s := o.Step
	if s.Origins.Drops(p.name) { // the name may now stand for the key
		return derived("implicit "+p.name, l.resultKey(o))
	}
	// A filter or a set keeps the field of its input, unless it edits that field.
	if s.Passes {
		return l.edited(o, append([]string{p.name}, p.below...), l.read(o.From, p))
	}

	columns := columnsOf(s)
	i := slices.IndexFunc(columns, func(c steps.Origin) bool { return slices.Equal(c.Path, []string{p.name}) })
	switch {
	// The declared columns are ignored, so the field depends on everything; see below the switch.
	case !l.followsOrigins(s):
	case i >= 0 && columns[i].Tree.Known():
		return l.column(o, p.name, columns[i].Tree)
	case i < 0 && columns != nil: // no column has the name, so it may read the key
		return derived("implicit "+p.name, l.resultKey(o))
	// The verb computes its value as a whole, so each field depends on that computation. Only a plain
	// Field is sure to be in the value. A NamedKey may read the key instead, so the key counts too.
	case s.Origins.Value.Known() && p.op == steps.Field:
		return derived("field "+p.name, l.wholeResult(o))
	}
	return derived("field "+p.name, l.wholeResult(o), l.resultKey(o))
}

// column returns the identity of a column with a known origin, and notes for originalOf if a map
// only copies a SQL field into it.
func (l *Lineage) column(o *blueprint.OperatorBlueprint, name string, origin steps.Tree) Identity {
	id, t := l.origin(o, origin), o.Step.Column(name).Tree
	if o.Step.Kind == steps.Map && t.Op == steps.Field && t.Type != "" && len(id) == 1 {
		l.copied[id[0]] = sqlField{t.Type, l.origin(o, t)}
	}
	return id
}

// columnsOf returns the columns of the rows that s makes.
func columnsOf(s *steps.Step) (columns []steps.Origin) {
	if s.Kind == steps.Added {
		return s.Origins.Fields
	}
	for _, c := range s.Columns {
		column := steps.Origin{Path: []string{c.Name}}
		if c.Tree.Known() {
			column.Tree = c.Typed()
		}
		columns = append(columns, column)
	}
	return append(columns, s.Origins.Fields...)
}

// edited returns the identity of the value at path after o has set or dropped fields. id is its
// identity before that. For the path address, setting address replaces id, setting address.city
// adds to id, and setting name leaves id alone.
func (l *Lineage) edited(o *blueprint.OperatorBlueprint, path edit.Path, id Identity) Identity {
	for _, e := range o.Step.Origins.Fields {
		switch at := edit.Path(e.Path); {
		case at.Contains(path) && len(at) == 1:
			return l.origin(o, e.Tree)
		case at.Contains(path):
			return derived("set "+at.String(), l.origin(o, e.Tree))
		case path.Contains(at):
			id = derived("set "+at.String(), l.origin(o, e.Tree), id)
		}
	}
	return id
}

// wholeResult returns the identity of the whole value of the results of o. It prefers the origins
// that the step declares. Without those, it covers the options and the columns, and the whole input
// if the verb may read any field (ReadsAll).
func (l *Lineage) wholeResult(o *blueprint.OperatorBlueprint) Identity {
	s, columns := o.Step, columnsOf(o.Step)
	undeclared := func(c steps.Origin) bool { return !c.Tree.Known() }
	switch {
	case s.Passes:
		return l.edited(o, nil, l.wholeInput(o))
	// The origins are missing or ignored, so the options decide; see below the switch.
	case s.Partial, !l.followsOrigins(s):
	case s.Origins.Value.Known():
		return derived("value", l.origin(o, s.Origins.Value))
	case columns != nil && !slices.ContainsFunc(columns, undeclared):
		return l.row(o, columns)
	}

	parts := []Identity{l.computation(o), l.values(o, s.Columns)}
	if s.ReadsAll {
		parts = append(parts, l.wholeInput(o))
	}
	return derived("results", parts...)
}

// row returns the identity of a whole row, from the names and the origins of its columns.
func (l *Lineage) row(o *blueprint.OperatorBlueprint, columns []steps.Origin) Identity {
	var parts []Identity
	for _, c := range columns {
		parts = append(parts, derived(edit.Path(c.Path).String(), l.origin(o, c.Tree)))
	}
	return derived("row", parts...)
}

// computation returns the identity of the verb and the options of an operator. It is nil if
// Step.Options may be incomplete: in a Partial step, and in one marked Hidden, whose verb may have
// an argument that affects the results and is not listed. An option of a built-in verb that only
// decides which results exist is left out, because it changes no value.
func (l *Lineage) computation(o *blueprint.OperatorBlueprint) Identity {
	if o.Step.Partial || o.Step.Hidden {
		return nil
	}
	var parts []Identity
	// The key matters to a verb that keeps its state by it, or that may read anything.
	if o.HasState() || o.Step.ReadsAll {
		parts = append(parts, l.Key(o))
	}
	options := o.Step.Effective(verb.RoleSelection)
	if o.Step.Kind == steps.Added { // in an added verb, an option such as "order" may affect values
		options = o.Step.Options
	}
	for _, option := range options {
		parts = append(parts, derived(option.Path, l.values(o, option.Values)))
	}
	return derived(string(o.Step.Kind), parts...)
}

// values returns one identity for a list of columns, or for the values of an option.
func (l *Lineage) values(o *blueprint.OperatorBlueprint, list []steps.Value) Identity {
	var parts []Identity
	for _, v := range list {
		parts = append(parts, derived(v.Name, l.origin(o, v.Typed())))
	}
	return derived("values", parts...)
}

// wholeInput returns the identity of the whole values that o gets, from all its sides. If o has one
// input and stores typed rows, the identity omits the columns that affect nothing (l.ignored), and
// does not depend on the order of the others.
func (l *Lineage) wholeInput(o *blueprint.OperatorBlueprint) Identity {
	var parts []Identity
	switch inputs := o.Step.Inputs; {
	case joins(o):
		for _, streams := range o.Sides() {
			parts = append(parts, l.read(streams, wholeValue))
		}
	// Step.Inputs is empty if the state holds no input records, so the columns are unknown. An
	// added verb may then get the key with which a record arrives as a further column, so that key
	// counts too.
	case len(inputs) == 0 && o.Step.Kind == steps.Added && !o.Step.Passes: // see verb.Verb.CarriesKey
		parts = append(parts, l.read(o.From, wholeValue), l.formerKey(o.From))
	// The columns of the input are not described, so it counts as one value.
	case len(inputs) == 0 || inputs[0].Columns == nil:
		return l.read(o.From, wholeValue)
	default:
		// Each column is a pair of a name and a type. It is read as a NamedKey, which means a field
		// or else the key, because a column such as shop after key: shop may come from the key.
		for _, c := range inputs[0].Columns {
			if !slices.Contains(l.ignored[o.Name], c[0]) {
				parts = append(parts, derived(c[0], l.read(o.From, part{op: steps.NamedKey, name: c[0]})))
			}
		}
		slices.SortFunc(parts, slices.Compare) // stored rows are matched by name
	}
	return derived("input", parts...)
}
