// Package rewrite holds the rules that make a logical plan cheaper. No rule changes a result, the
// name of a step or a stored format, so the instances of a job need not agree on the rules.
package rewrite

import "github.com/weirstream/weir/topology/internal/compile/logical"

// Options are the settings of the section optimizer.
type Options struct {
	// NoRules turns all rules off.
	NoRules bool
	// PruneState lets buffers and joins store only the columns that are read.
	PruneState bool
	// PruneTables extends that to the rows of tables. It needs PruneState.
	PruneTables bool
}

// Note tells what a rule did to one node.
type Note struct {
	Rule string `json:"rule"`
	Node string `json:"node"`
	Did  string `json:"did"`
	// RulesOut names the edits after which the node cannot keep its state, if there are any.
	RulesOut string `json:"rules_out,omitempty"`
}

// String returns the note in one line.
func (n Note) String() string {
	text := n.Rule + ": " + n.Node + " " + n.Did
	if n.RulesOut != "" {
		text += "; " + n.RulesOut + " then needs --drop-state=" + n.Node
	}
	return text
}

// rule marks nodes of a plan, and calls did for each.
type rule struct {
	name  string
	apply func(p *logical.Plan, did func(n *logical.Node, what string))
}

var rules = []rule{
	{"skip_sort", skipSort},
	{"prune_exchange", pruneExchange},
	{"prune_state", pruneState},
}

// Apply runs each rule once, and returns what they did.
func Apply(p *logical.Plan, o Options) Explanation {
	e := Explanation{Streams: streams(p), Rules: []Note{}, RulesOff: o.NoRules}
	if o.PruneState { // also without rules, because an earlier attempt may have pruned the state
		declareStored(p)
	}
	if o.NoRules {
		return e
	}
	lendStamps(p)
	for _, r := range rules {
		r.apply(p, func(n *logical.Node, what string) {
			e.Rules = append(e.Rules, Note{Rule: r.name, Node: n.Name, Did: what})
		})
	}
	return e
}

// skipSort marks the nodes that would sort an ordered input.
func skipSort(p *logical.Plan, did func(*logical.Node, string)) {
	for _, n := range p.Nodes {
		if n.Sorts && n.InputOrdered() {
			n.Marks.Presorted = true
			did(n, "does not sort, because "+n.Inputs[0].Name+" is in order")
		}
	}
}
