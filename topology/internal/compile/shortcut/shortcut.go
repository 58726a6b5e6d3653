// Package shortcut holds the optimizer's rules that change what operators store. Such a rule leaves
// the operators as they are, and offers a dag.Shortcut, which the job may take when it starts. So a
// SQL script gives the same pipeline, the same revision and the same description of its state,
// whichever rules apply; see docs/internals/compiler.md.
//
// The rules that skip rows read only expressions of the form sql("..."), whose types are all known.
//
// State that was built with a shortcut differs from state that was built without it: a join that
// skips rows, for example, has not stored them. So a job normally takes a shortcut only for an
// operator that starts empty, or that has taken it before; migrate/setup/shortcuts.go has the
// exceptions. An operator that starts empty does not take a shortcut that is marked Off. Such a
// shortcut is still offered, because an operator whose stored state was built with it needs it.
//
// The function of each rule has an example with its plan before and after.
//
// # Terms
//
// ../doc.go has the glossary, and the kinds of joins. This package adds:
//
//   - The left side of a join is 0 and the right one is 1, so 1-side is the other one.
//   - A scope (expression.Scope) has the fields against which an expression is compiled.
//   - A top lends its rows if its table of results stores no second copy of them.
//   - A lookup with lanes need not move the records to another key.
//   - Pace.Copied marks a sorted copy.
//   - Some rules ask whether a backfill could repair their state after an edit.
//   - An expression is repeatable if its value depends only on the record, unlike NOW() or a call
//     of a user's function. A node with the op expr.Part reads a part of the record other than a
//     field, such as KEY(1), the first element of the key.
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
	// find returns the shortcuts of an operator, and ofSource returns those of a source. A rule has
	// one of the two functions.
	find     func(g *graph, o *dag.OperatorNode) []offer
	ofSource func(g *graph, s *dag.SourceNode) []offer
}

// rules run in this order. shareEqual and starJoin look at the offers made so far.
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
	{name: "narrow_join", find: narrowJoin},
	{name: "prune_table", ofSource: pruneTable},
	{name: "prune_before_join", find: pruneBeforeJoin},
}

// offer is a shortcut that a rule has found. rulesOut describes the edits after which the operator
// would lose its state, because the shortcut has left out something that they need. It is "" if
// there are none. A shortcut that rules out an edit needs optimizer.prune_state.
type offer struct {
	dag.Shortcut
	rulesOut string
}

// Offer sets g.Shortcuts, and adds a note for weir plan about each one that a new job takes. With
// options.NoRules, the shortcuts are still listed but marked Off, because stored state may depend on
// them. The rules in prune.go offer nothing without options.PruneState. Offer also applies the
// optimizations that change no state, such as indexJoins, directly to the operators.
func Offer(g *dag.Graph, options rewrite.Options) {
	indexed := newGraph(g)
	indexed.findUsage(options)

	for i := range g.Operators {
		// A top whose table stores no copy of its rows (Lends) may merge the changes of a row, if its
		// sink needs only the last one. NetColumns permits that, and has the columns of that sink.
		if o := &g.Operators[i]; o.Lends() && !options.NoRules {
			o.NetColumns = indexed.netColumns(o)
		}
	}

	if !options.NoRules {
		indexJoins(indexed)
		pruneRanked(indexed)
		pruneUnnest(indexed)
		foldBeforeSets(indexed)
		markHiddenExpiries(indexed)
	}

	for _, r := range rules {
		r.apply(indexed, func(offers []offer) {
			for _, found := range offers {
				// A shortcut that would make a later edit lose state is off unless the user has
				// accepted that with prune_state.
				found.Off = found.Off || options.NoRules || found.rulesOut != "" && !options.PruneState
				add(g, r.name, found)
			}
		})
	}

	for i := range g.Operators {
		warnOfRevisions(indexed, &g.Operators[i])
	}
}

// apply runs r on each source or operator, and calls found with the offers of one node at a time.
// The offers for the next node may depend on those that found has added to the graph.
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

// add appends an offer to the graph, unless the graph has one with the same ID. It also adds a note
// for weir plan if a new job would take the shortcut: it is not Off, and it can apply together with
// the earlier offers (Allow). For example, a join that two queries share must not skip rows.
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
	case s.Star != nil && len(s.Star.Joins) == 1:
		return "stores each row only with its result, if it starts empty"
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
