package netting

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// An output holds its rows while a record for it waits in a step; see task/split_changes.go. This
// file finds the outputs and the waits for which that is needless.

// NeverTransient reports whether no query that writes a topic has transient rows or gaps at any step,
// so that none of its rows has to wait for a record in a step.
func NeverTransient(g *dag.Graph, topic string) bool {
	flows := flowsOf(g)
	inDoubt := downstream(g, func(o *dag.OperatorNode) bool {
		f := flows[o.Name]
		return f.transient || f.merged || f.gaps || o.Compiled.EmitsAtBarriers
	})
	return !slices.ContainsFunc(WritersOf(g, topic), func(k *dag.SinkNode) bool {
		return slices.ContainsFunc(k.From, func(input string) bool { return inDoubt[input] })
	})
}

// Splitting returns the operators in which the wait of one key can leave a row with a part of an input
// record. That takes a record with several parts, and a later operator that brings them together, as
// the sum of all accounts does with a debit and a credit.
//
// A live record waits while the expiry of its key is open. In a busy job some record always does, so
// only these operators may hold an output for such a wait.
func Splitting(g *dag.Graph, taken dag.Shortcuts) map[string]bool {
	flows, all := flowsOf(g), make([]operator, len(g.Operators))
	for i := range all {
		all[i] = operatorIn(g, i, flows)
	}

	found := map[string]bool{}
	for _, o := range all {
		hasParts := o.in.several || o.In.Table && o.Key != nil
		behind := downstream(g, func(d *dag.OperatorNode) bool { return slices.Contains(d.Inputs(), o.Name) })
		joinsParts := func(d operator) bool { return behind[d.Name] && (d.rejoins || hasParts && d.mixesKeys()) }
		if o.Sides != nil || slices.ContainsFunc(all, joinsParts) {
			found[o.Name], found[taken.RunsAs(o.Name)] = true, true
		}
	}
	return found
}

// mixesKeys reports whether a result can depend on several keys of the input.
func (o *operator) mixesKeys() bool {
	return o.Sides != nil || o.Key != nil && !o.In.Table || !o.keepsRowsApart()
}
