// Package shortcut holds the optimizer's rules that change what operators store. A rule leaves the
// graph as it is, and offers a dag.Shortcut. A script therefore has one lowering, one revision and
// one description of its state, whichever rules apply; see docs/internals/compiler.md.
//
// The rules about joins read only expressions of the form sql("..."), whose types are all known.
package shortcut

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/rewrite"
)

// rule finds the shortcuts of one operator.
type rule struct {
	name string
	find func(g *graph, o *dag.OperatorNode) []offer
}

var rules = []rule{
	{"share_equal", shareEqual},
	{"filter_before_join", filterBeforeJoin},
	{"best_before_join", bestBeforeJoin},
	{"store_once", storeOnce},
}

// offer is a shortcut with the edits that it rules out. Such a shortcut needs optimizer.prune_state.
type offer struct {
	dag.Shortcut
	rulesOut string
}

// Offer sets g.Shortcuts, and explains those that a new job takes. The options only turn shortcuts
// off, because stored state may still depend on them.
func Offer(g *dag.Graph, options rewrite.Options) {
	indexed := newGraph(g)
	for _, r := range rules {
		for i := range g.Operators {
			for _, found := range r.find(indexed, &g.Operators[i]) {
				found.Off = found.Off || options.NoRules || found.rulesOut != "" && !options.PruneState
				add(g, r.name, found)
			}
		}
	}
}

func add(g *dag.Graph, rule string, o offer) {
	if slices.ContainsFunc(g.Shortcuts, func(s *dag.Shortcut) bool { return s.ID() == o.ID() }) {
		return
	}

	g.Shortcuts = append(g.Shortcuts, &o.Shortcut)
	if o.Off || !g.Shortcuts.Allow(&o.Shortcut) {
		return
	}

	note := rewrite.Note{Rule: rule, Node: o.Operator, Did: describe(&o.Shortcut), RulesOut: o.rulesOut}
	g.Explanation.Rules = append(g.Explanation.Rules, note)
}

// describe returns rewrite.Note.Did.
func describe(s *dag.Shortcut) string {
	switch {
	case s.SameAs != "":
		return "takes the results of " + s.SameAs + ", if both start empty"
	case s.Keeps != "":
		return "keeps the table " + s.Keeps + ", if both are new"
	}
	return "skips " + s.Skips.String() + ", if it starts empty"
}
