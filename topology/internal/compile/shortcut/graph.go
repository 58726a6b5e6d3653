package shortcut

import (
	"slices"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// A dag.Graph links each operator only to its inputs. The rules also look downstream: a join may
// skip the rows that a filter drops only if that filter is its only reader. This file adds those
// links, and the tests by which the rules recognize a plain map or filter.

// graph is a dag.Graph with what the rules look up.
type graph struct {
	*dag.Graph
	// readers has the readers of each stream. nil stands for a sink.
	readers map[string][]*dag.OperatorNode
	// used has the columns whose values can affect a result. seen has those too, and also the
	// columns whose value is never read but whose change has an effect, such as renewing a TTL.
	// watched serves optimizer.prune_state. It adds the columns that users may read from the state,
	// unless optimizer.prune_tables is set.
	used, seen, watched *usage
	// prunesState is the setting optimizer.prune_state.
	prunesState bool
	// compared caches whether two streams are computed in the same way; see share.go.
	compared map[[2]string]bool
}

func newGraph(of *dag.Graph) *graph {
	g := &graph{Graph: of, readers: map[string][]*dag.OperatorNode{}, compared: map[[2]string]bool{}}
	for i := range g.Operators {
		for _, name := range inputs(&g.Operators[i]) {
			g.readers[name] = append(g.readers[name], &g.Operators[i])
		}
	}
	for i := range g.Sinks {
		for _, name := range g.Sinks[i].From {
			g.readers[name] = append(g.readers[name], nil)
		}
	}
	return g
}

// inputs returns the streams that o reads. It lists a stream twice if both sides read it.
func inputs(o *dag.OperatorNode) []string { return slices.Concat(o.InputsBySide()...) }

// onlyReader returns the operator that alone reads the results of o, or nil.
func (g *graph) onlyReader(o *dag.OperatorNode) *dag.OperatorNode {
	if readers := g.readers[o.Name]; len(readers) == 1 {
		return readers[0]
	}
	return nil
}

// downstream returns the names of o and of all operators that its results reach.
func (g *graph) downstream(o *dag.OperatorNode) map[string]bool {
	reached := map[string]bool{o.Name: true}
	for i := range g.Operators {
		if next := &g.Operators[i]; slices.ContainsFunc(inputs(next), func(name string) bool { return reached[name] }) {
			reached[next.Name] = true
		}
	}
	return reached
}

// meet reports whether the results of a and b reach a common operator.
func (g *graph) meet(a, b *dag.OperatorNode) bool {
	const ofA, ofB = 1, 2
	reached := map[string]int{a.Name: ofA, b.Name: ofB}
	for i := range g.Operators {
		o := &g.Operators[i]
		for _, name := range inputs(o) {
			reached[o.Name] |= reached[name]
		}
		if reached[o.Name] == ofA|ofB {
			return true
		}
	}
	return false
}

// arguments returns the verb and the options of o.
func arguments(o *dag.OperatorNode) verb.Arg { return verb.Arg{Items: o.Spec.Args} }

// isPlain reports whether o only applies a stateless verb to one input: it sets no key, and does
// not use the option `table`, which turns a stream into a table or back. It also has no branch (a
// named output of a verb), and is not a branch itself, which has no Spec. o may be nil.
func isPlain(o *dag.OperatorNode) bool {
	return o != nil && o.Spec != nil && len(o.From) == 1 && o.Key == nil && !o.ByKey() && o.Spec.Table == "" &&
		len(o.Compiled.Branches) == 0
}

// isFilter reports whether o is a plain filter, whose condition is o.Expressions[0]. o may be nil.
func isFilter(o *dag.OperatorNode) bool {
	return isPlain(o) && o.Op == dag.Filter && len(o.Expressions) == 1
}

// isMap reports whether o computes each column of its rows by an expression.
func isMap(o *dag.OperatorNode) bool {
	return isPlain(o) && o.Op == dag.Project && o.Out.Format == format.Row && !o.KeepsFields()
}
