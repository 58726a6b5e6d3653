// Package needed finds the columns that the readers of each stream need. It walks a graph from the
// sinks to the sources. The translation of SQL into operators and all phases of the compiler share
// this walk. Each of those callers only supplies a function that tells what a single step reads.
package needed

import "slices"

// Need tells which columns a node and everything downstream of it need.
type Need struct {
	// Results are the columns of the node's results, and Inputs those of each input.
	Results Columns
	Inputs  []Columns
}

// Walk returns the Need of the given nodes and of all nodes upstream.
//
// reads(n, input, results) must return the columns that n needs of the input with that index, if
// the readers of n need the given results. Walk calls it once for each edge, after it has handled
// all readers of n.
func Walk[N comparable](nodes []N, inputs func(N) []N, reads func(n N, input int, results Columns) Columns) map[N]Need {
	needs := map[N]Need{}
	for _, n := range slices.Backward(inputsFirst(nodes, inputs)) {
		own := needs[n]
		for i, in := range inputs(n) {
			columns := reads(n, i, own.Results)
			own.Inputs = append(own.Inputs, columns)
			needs[in] = Need{Results: needs[in].Results.Union(columns)}
		}
		needs[n] = own
	}
	return needs
}

// inputsFirst returns nodes and all nodes upstream, in topological order.
func inputsFirst[N comparable](nodes []N, inputs func(N) []N) (sorted []N) {
	seen := map[N]bool{}
	var visit func([]N)
	visit = func(list []N) {
		for _, n := range list {
			if !seen[n] {
				seen[n] = true
				visit(inputs(n))
				sorted = append(sorted, n)
			}
		}
	}

	visit(nodes)
	return sorted
}
