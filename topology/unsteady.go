package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/verbs/lookup"
	"github.com/weirstream/weir/topology/verb"
)

// A lookup gives a record the row that its table has at that moment, so a replay can find other values.
// This file follows the looked-up columns to a topic, as topology/volatile.go follows those of the clock.

// Unsteady describes the columns of a topic that a replay need not repeat.
type Unsteady struct {
	// Columns come from a lookup, from the wall clock or from random values.
	Columns []string
	// Headers and Timestamp are true if a sink computes those from such values.
	Headers, Timestamp bool
	// OnlyVolatile is true if none comes from a lookup, and if their values affect no other part of a row.
	OnlyVolatile bool
}

// Parts names the unsteady parts of a row for the user.
func (u Unsteady) Parts() []string {
	parts := slices.Clone(u.Columns)
	if u.Headers {
		parts = append(parts, "the headers")
	}
	if u.Timestamp {
		parts = append(parts, "the timestamp")
	}
	return parts
}

// UnsteadyOf describes the rows that the sinks of g write to a topic.
func UnsteadyOf(g *Graph, topic string) Unsteady {
	inner, upstream := g.inner(), StreamsBefore(g, topic)
	v := newVolatility()
	for i := range inner.Operators { // they are in topological order
		if o := &inner.Operators[i]; upstream[o.Name] {
			v.addOperator(o)
			v.byStream[o.Name] = dag.Union(v.byStream[o.Name], lookedUpBy(o))
		}
	}
	for i := range inner.Sinks {
		if k := &inner.Sinks[i]; k.Topic == topic {
			v.addSink(k)
		}
	}

	volatile := volatileOf(inner, topic, upstream)
	return Unsteady{
		Columns: v.Fields, Headers: v.Headers, Timestamp: v.timestamp,
		OnlyVolatile: !volatile.Spreads && len(volatile.Fields) == len(v.Fields),
	}
}

// lookedUpBy returns the result columns that o computes from the current rows of a table.
func lookedUpBy(o *dag.OperatorNode) (columns []string) {
	n := o.Compiled.Traits.Nondeterminism
	if n == nil || !(Exception{Kind: n.Kind}).IsLookup() {
		return nil
	}

	readsTable := func(p *expression.Program) bool { return isVolatile(p, []string{dag.SideNames[verb.Right]}) }
	for _, field := range o.Outputs {
		isLookedUp := slices.ContainsFunc(field.Programs, readsTable)
		if n.Kind == lookup.Name {
			isLookedUp = !o.Spec.Arg(lookup.Name).Get("keep").Get(field.Name).Given()
		}
		if isLookedUp {
			columns = append(columns, field.Name)
		}
	}
	return columns
}
