package load

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/topology"
)

// node is a node of the graph with its parts in the plan.
type node struct {
	admin.GraphNode
	// steps are all its steps. in and out are those that count its records, or -1.
	steps   []int
	in, out int
	// combiners count its input instead of in, which receives their partial results.
	combiners []int
	// chains are those whose obstacles are the node's. The last one holds its results.
	chains []int
	// calls is the chain of its asynchronous step, or 0.
	calls int
}

// nodesOf finds the steps and chains of each node.
func nodesOf(g *admin.Graph, plan *topology.Plan) []node {
	nodes, byID := make([]node, len(g.Nodes)), map[string]*node{}
	for i, n := range g.Nodes {
		nodes[i] = node{GraphNode: n, in: stepNamed(plan, n.ID+".order", n.ID), out: stepNamed(plan, n.ID+".rows", n.ID+".merge", n.ID)}
		byID[n.ID] = &nodes[i]
		if n.Kind == admin.SourceNode {
			nodes[i].chains = []int{0}
		}
	}
	for i, step := range plan.Steps {
		if n := ownerOf(byID, step.Name, i); n != nil {
			n.steps = append(n.steps, i)
			if step.Combiner {
				n.combiners = append(n.combiners, i)
			}
			if step.Async {
				n.calls = step.Chain
			}
			// The steps that only compute a key run in the chain of the input.
			if n.Kind != admin.SinkNode && (step.Keyed || step.Name == n.ID) {
				n.chains = append(n.chains, step.Chain)
			}
		}
	}
	return nodes
}

// stepNamed returns the index of the step with the first of the names that the plan has, or -1.
func stepNamed(plan *topology.Plan, names ...string) int {
	for _, name := range names {
		if i := slices.IndexFunc(plan.Steps, func(s topology.Step) bool { return s.Name == name }); i >= 0 {
			return i
		}
	}
	return -1
}

// ownerOf returns the node of a step, or nil. A sink may have the name of a source or an operator.
// Its steps then differ by their suffix, or in that the key of an operator comes before its verb.
func ownerOf(byID map[string]*node, step string, index int) *node {
	name, rest, _ := strings.Cut(step, ".")
	own, sink := byID[name], byID[sinkPrefix+name]
	switch suffix := step[strings.LastIndex(step, ".")+1:]; {
	case own == nil && sink == nil: // sink.NAME.changes
		name, _, _ = strings.Cut(rest, ".")
		return byID[sinkPrefix+name]
	case sink == nil:
		return own
	case own == nil, suffix == "encode", suffix == "attributes", suffix == "key" && index > own.out:
		return sink
	}
	return own
}

// writes reports whether the node is a topic that the job writes.
func (n *node) writes() bool { return n.Kind == admin.SinkNode || n.Kind == admin.DeadLetterNode }
