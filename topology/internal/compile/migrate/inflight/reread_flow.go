package inflight

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// These are the graph searches for reread.go. A cut is the set of nodes that are to get a record
// again. In
//
//	orders -> valid -+-> map -> call -> sink a
//	                 +-> count -> sink b
//
// with the cut {sink a}, the nodes valid, map and call lead toward the cut. The nodes valid, count
// and sink b lie beside it.

// flow is the part of a pipeline that the records of one source pass. Its nodes are operators and
// sinks.
type flow struct {
	*blueprint.Blueprint
	source string
}

// operatorNode returns the node of an operator. A node has a kind, because a sink may have the same
// name.
func operatorNode(name string) dag.Owner { return dag.Owner{Kind: dag.OperatorOwner, Name: name} }

func isSink(n dag.Owner) bool { return n.Kind == dag.SinkOwner }

// among returns a test for membership in nodes. among(nil) is false for every node.
func among(nodes []dag.Owner) func(dag.Owner) bool {
	return func(n dag.Owner) bool { return slices.Contains(nodes, n) }
}

// sink returns the sink with the given name, or nil.
func (f flow) sink(name string) *blueprint.SinkBlueprint {
	if i := slices.IndexFunc(f.Sinks, func(s blueprint.SinkBlueprint) bool { return s.Name == name }); i >= 0 {
		return &f.Sinks[i]
	}
	return nil
}

// stores reports whether a record has a lasting effect in n, which holds for a sink and for an
// operator with state.
func (f flow) stores(n dag.Owner) bool { return isSink(n) || f.Operator(n.Name).HasState() }

// readersOf returns the operators and sinks that read a stream directly.
func (f flow) readersOf(stream string) (nodes []dag.Owner) {
	operators, sinks := inspect.Readers(f.Blueprint, stream)
	for _, o := range operators {
		nodes = append(nodes, operatorNode(o.Name))
	}
	for _, s := range sinks {
		nodes = append(nodes, dag.Owner{Kind: dag.SinkOwner, Name: s.Name})
	}
	return nodes
}

// reach returns nodes and all that follow them. A path ends at a node for which ends is true.
func (f flow) reach(ends func(dag.Owner) bool, nodes ...dag.Owner) []dag.Owner {
	for i := 0; i < len(nodes); i++ {
		if n := nodes[i]; !isSink(n) && !ends(n) {
			nodes = append(nodes, slices.DeleteFunc(f.readersOf(n.Name), among(nodes))...)
		}
	}
	return nodes
}

// firstStores returns, for each path from n, the first node that is a sink or has state. That may
// be n itself.
func (f flow) firstStores(n dag.Owner) []dag.Owner {
	return slices.DeleteFunc(f.reach(f.stores, n), func(n dag.Owner) bool { return !f.stores(n) })
}

// around returns the nodes that the source's records reach without entering one of cut. Without a
// cut, those are all nodes of the flow.
func (f flow) around(cut ...dag.Owner) []dag.Owner {
	return slices.DeleteFunc(f.reach(among(cut), f.readersOf(f.source)...), among(cut))
}

// sides divides the result of f.around(cut...) into the nodes on a path to cut, and those on a path
// to a sink that avoids cut. A node before a fork is in both lists.
func (f flow) sides(cut []dag.Owner) (toward, beside []dag.Owner) {
	for _, n := range f.around(cut...) {
		reached := f.reach(among(cut), n)
		if slices.ContainsFunc(reached, among(cut)) {
			toward = append(toward, n)
		}
		if slices.ContainsFunc(slices.DeleteFunc(reached, among(cut)), isSink) {
			beside = append(beside, n)
		}
	}
	return toward, beside
}

// selections returns the names of the nodes that only pass or drop records, such as filters.
func (f flow) selections(nodes []dag.Owner) (names []string) {
	for _, n := range nodes {
		if !isSink(n) && inspect.OnlySelects(f.Blueprint, f.Operator(n.Name)) {
			names = append(names, n.Name)
		}
	}
	return names
}

// inputsOf returns the streams through which the records reach a node.
func (f flow) inputsOf(n dag.Owner) []string {
	var all []string
	if isSink(n) {
		all = f.sink(n.Name).From
	} else {
		all = f.Operator(n.Name).From
	}
	return slices.DeleteFunc(slices.Clone(all), func(stream string) bool {
		return !f.Blueprint.Reaches(f.source, []string{stream})
	})
}

// sharesTopic reports whether n is one of several sinks of a topic. A plan has one output for them.
func (f flow) sharesTopic(n dag.Owner) bool {
	return isSink(n) && slices.ContainsFunc(f.Sinks, func(s blueprint.SinkBlueprint) bool {
		return s.Name != n.Name && s.Topic == f.sink(n.Name).Topic
	})
}

// sharesState reports whether n has no state of its own, because a shortcut has merged it with an
// equal operator. SameAs names that operator.
func (f flow) sharesState(n dag.Owner) bool { return !isSink(n) && f.Operator(n.Name).SameAs != "" }
