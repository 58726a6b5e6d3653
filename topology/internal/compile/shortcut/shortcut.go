// Package shortcut holds the optimizer's rules that change what operators store. Such a rule leaves
// the operators as they are, and offers a dag.Shortcut. A script therefore has one lowering, one
// revision and one description of its state, whichever rules apply; see docs/internals/compiler.md.
//
// The rules that skip rows read only expressions of the form sql("..."), whose types are all known.
//
// Some rules ask whether a backfill could repair their state after an edit. In a backfill, the job
// scans its stored tables to compute their readers again. ../doc.go defines the other terms, such
// as "top", "lookup" and "star".
//
// A join that skips rows, for example, has other state than one that stores all. So a job normally
// takes a shortcut only for an operator that starts empty, or that has taken it before;
// migrate/setup/shortcuts.go has the exceptions. The function of each rule has an example with its
// plan before and after.
package shortcut

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/rewrite"
)

// rule finds shortcuts.
type rule struct {
	name string
	// find returns those of an operator, and ofSource those of a source. A rule has one of the two.
	find     func(g *graph, o *dag.OperatorNode) []offer
	ofSource func(g *graph, s *dag.SourceNode) []offer
}

var rules = []rule{
	{name: "share_equal", find: shareEqual},
	{name: "filter_before_join", find: filterBeforeJoin},
	{name: "best_before_join", find: bestBeforeJoin},
	{name: "key_lookup", find: keyLookup},
	{name: "compare_in_join", find: compareInJoin},
	{name: "filter_in_join", find: filterInJoin},
	{name: "filter_fact", find: filterFact},
	{name: "own_key", find: ownKey},
	{name: "star_join", find: starJoin},
	{name: "prune_table", ofSource: pruneTable},
	{name: "prune_before_join", find: pruneBeforeJoin},
}

// offer is a shortcut that a rule has found. rulesOut names the edits that would then cost the
// operator its state, or is "". A shortcut that rules out an edit needs optimizer.prune_state.
type offer struct {
	dag.Shortcut
	rulesOut string
}

// Offer sets g.Shortcuts, and explains those that a new job takes. NoRules only marks a shortcut as
// Off, because stored state may still depend on it. The rules in prune.go offer nothing without
// PruneState. Offer also applies the optimizations that change no state, such as indexJoins,
// directly to the operators.
func Offer(g *dag.Graph, options rewrite.Options) {
	indexed := newGraph(g)
	if options.PruneState {
		indexed.findUsage(options)
	}

	for i := range g.Operators {
		// A top lends its rows if its table stores no copy of them.
		if o := &g.Operators[i]; o.Lends() && !options.NoRules {
			o.NetColumns = indexed.netColumns(o)
		}
	}

	if !options.NoRules {
		indexJoins(indexed)
		pruneRanked(indexed)
		foldBeforeSets(indexed)
	}

	for _, r := range rules {
		r.apply(indexed, func(offers []offer) {
			for _, found := range offers {
				found.Off = found.Off || options.NoRules || found.rulesOut != "" && !options.PruneState
				add(g, r.name, found)
			}
		})
	}

	for i := range g.Operators {
		warnOfRevisions(indexed, &g.Operators[i])
	}
}

// apply passes on the offers for one node at a time, because those for the next may depend on them.
func (r rule) apply(g *graph, found func([]offer)) {
	if r.ofSource != nil {
		for i := range g.Sources {
			found(r.ofSource(g, &g.Sources[i]))
		}
		return
	}

	for i := range g.Operators {
		found(r.find(g, &g.Operators[i]))
	}
}

// add appends a new offer to the graph, with a note for weir plan if a new job would take it.
func add(g *dag.Graph, rule string, o offer) {
	if slices.ContainsFunc(g.Shortcuts, func(s *dag.Shortcut) bool { return s.ID() == o.ID() }) {
		return
	}

	g.Shortcuts = append(g.Shortcuts, &o.Shortcut)
	if o.Off || !g.Shortcuts.Allow(&o.Shortcut) {
		return
	}

	note := dag.Note{Rule: rule, Node: stepname.Owner(o.Operator), Did: describe(&o.Shortcut), RulesOut: o.rulesOut}
	g.Explanation.Rules = append(g.Explanation.Rules, note)
}

// describe tells in words what a shortcut does, for weir plan.
func describe(s *dag.Shortcut) string {
	switch {
	case s.SameAs != "":
		return "takes the results of " + s.SameAs + ", if both start empty"
	case s.Star != nil:
		return "stores each row once for all joins from " + s.Star.Joins[0].Name + " on, if they start empty"
	case s.RowsOf != "":
		return "does not store the rows of " + stepname.Owner(s.RowsOf) + " again, if it starts empty"
	case s.Skips != nil && s.Skips.InLanes:
		return "finds its rows by " + strings.Join(*s.Skips.Copies, " and ") + " and keeps the order, if it starts empty"
	case s.Skips != nil && s.Skips.Copies != nil:
		return "has the key " + strings.Join(*s.Skips.Copies, " and ") + " and no broadcast, if it starts empty"
	case s.Fields != nil:
		return "stores " + describeFields(s.Fields) + ", if it starts empty"
	}
	return "skips " + s.Skips.String() + ", if it starts empty"
}
