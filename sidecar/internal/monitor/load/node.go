package load

import (
	"slices"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/topology"
)

// node is a node of the graph with its parts in the plan.
type node struct {
	jobstatus.GraphNode
	// steps has the indexes of all its steps in the plan. in and out are the steps that count its
	// input and its output, or -1.
	steps   []int
	in, out int
	// entrances count the node's input if the step at index in receives only a part of it: the partial
	// results of an aggregation before the exchange, or the changes of a foreign key in a star join.
	entrances []int
	// parsers are the steps of a source that each record must pass before any reader gets it.
	parsers []int
	// chains lists the chains whose obstacles count for the node, in the order of its steps; see
	// tally.go. The last one emits the node's results.
	chains []int
	// calls is the chain of its asynchronous step, or 0.
	calls int
}

// nodesOf finds the steps and chains of each node.
func nodesOf(g *jobstatus.Graph, plan *topology.Plan) []node {
	nodes, byID := make([]node, len(g.Nodes)), map[string]*node{}
	for i, n := range g.Nodes {
		nodes[i] = node{
			GraphNode: n,
			// Records enter at the step that sorts them, if there is one, and otherwise at the
			// verb. They leave at the step that stores the rows of a table, at the merge of a
			// foreign-key join, or else at the verb.
			in:  stepOf(plan, n.ID, topology.RoleOrder, topology.RoleVerb),
			out: stepOf(plan, n.ID, topology.RoleRows, topology.RoleMerge, topology.RoleVerb),
		}
		// The planner bypasses a top-N whose input has at most one row for each key. Only the step
		// that changes the key then remains of the operator.
		if n.Kind == jobstatus.OperatorNode && nodes[i].out < 0 {
			key := stepOf(plan, n.ID, topology.RoleKey)
			nodes[i].in, nodes[i].out = key, key
		}
		byID[n.ID] = &nodes[i]
		if n.Kind == jobstatus.SourceNode {
			nodes[i].chains = []int{0}
		}
	}
	for i, step := range plan.Steps {
		if n := byID[idOf(step.Owner)]; n != nil {
			n.steps = append(n.steps, i)
			if step.Entrance {
				n.entrances = append(n.entrances, i)
			}
			if n.Kind == jobstatus.SourceNode && (step.Role == topology.RoleDecode || step.Role == topology.RoleTime) {
				n.parsers = append(n.parsers, i)
			}
			if step.Async {
				n.calls = step.Chain
			}
			// A step that only computes a key is left out. It runs in the chain of the input, whose
			// obstacles belong to the node upstream.
			if step.Keyed || step.Role == topology.RoleVerb || i == n.out {
				n.chains = append(n.chains, step.Chain)
			}
		}
	}
	return nodes
}

// stepOf returns the index of a node's step with the first of the roles that the node has, or -1.
func stepOf(plan *topology.Plan, id string, roles ...topology.Role) int {
	for _, role := range roles {
		matches := func(s topology.Step) bool { return s.Role == role && idOf(s.Owner) == id }
		if i := slices.IndexFunc(plan.Steps, matches); i >= 0 {
			return i
		}
	}
	return -1
}

// idOf returns the ID of an owner's node.
func idOf(owner topology.Owner) string {
	if owner.Kind == topology.SinkOwner {
		return jobstatus.SinkID(owner.Name)
	}
	return owner.Name
}

// writes reports whether the node is a topic that the job writes.
func (n *node) writes() bool {
	return n.Kind == jobstatus.SinkNode || n.Kind == jobstatus.DeadLetterNode
}
