package netting

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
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

	// rejoined and mixed have the streams downstream of which an operator rejoins, or mixes keys.
	found, rejoined, mixed := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, o := range slices.Backward(all) {
		hasParts := o.in.several || o.movesRows()
		if o.joinsOwnParts() || rejoined[o.Name] || hasParts && mixed[o.Name] {
			found[o.Name], found[taken.RunsAs(o.Name)] = true, true
		}

		rejoins, mixes := rejoined[o.Name] || o.rejoins, mixed[o.Name] || o.mixesKeys()
		for _, input := range o.Inputs() {
			rejoined[input], mixed[input] = rejoined[input] || rejoins, mixed[input] || mixes
		}
	}
	return found
}

// joinsOwnParts reports whether o is a join in which two parts of one record can meet in a row.
func (o *operator) joinsOwnParts() bool {
	return o.Sides != nil && (o.rejoins || o.movesRows() || o.in.several && o.mixesKeys())
}

// mixesKeys reports whether a result can depend on several keys of one input.
func (o *operator) mixesKeys() bool {
	if o.Sides != nil {
		return !o.joinsByKey()
	}
	return o.Key != nil && !o.In.Table || !o.keepsRowsApart()
}

// joinsByKey reports whether o gives each row of a table at most one row of another, by the key of that.
func (o *operator) joinsByKey() bool {
	two, left, right := o.Compiled.TwoInputs, &o.Sides[verb.Left], &o.Sides[verb.Right]
	if !o.Compiled.MakesTable || two.ByPair || two.Broadcast || !left.Shape.Table || !right.Shape.Table {
		return false
	}
	return len(right.From) == 1 && (right.Key == nil || keepsApart(o.graph, right.From[0], right.Key))
}

// movesRows reports whether an update of an input row can change the key under which o takes it. That
// update is then a deletion under one key, and an insertion under another.
func (o *operator) movesRows() bool {
	moves := func(from []string, key *dag.KeyChange) bool {
		return key != nil && (len(from) > 1 || !followsKey(o.graph, from[0], key.Program))
	}
	if o.Sides == nil {
		return o.In.Table && moves(o.From, o.Key)
	}
	return slices.ContainsFunc(o.Sides, func(s dag.SideNode) bool { return s.Shape.Table && moves(s.From, s.Key) })
}

// followsKey reports whether the key of a row of stream determines the value of p. It looks through
// maps and filters for columns that are made from the key.
func followsKey(g *dag.Graph, stream string, p *expression.Program) bool {
	return !slices.ContainsFunc(p.Names(), func(name string) bool {
		return name != dag.RecordKey && (expression.Attribute(name) || !isKeyColumn(g, stream, name))
	})
}

func isKeyColumn(g *dag.Graph, stream, column string) bool {
	o := g.Operator(stream)
	if o == nil || o.Key != nil || len(o.From) != 1 || !o.In.Table {
		return false
	}
	if o.Op == dag.Filter {
		return isKeyColumn(g, o.From[0], column)
	}
	return o.Op == dag.Project && slices.ContainsFunc(o.Expressions, func(e dag.VerbExpression) bool {
		return e.Arg.Name == column && followsKey(g, o.From[0], e.Program)
	})
}
