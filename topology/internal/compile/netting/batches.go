package netting

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// A count that gets 1,000 records of one key emits 1,000 rows. If every sink behind it writes only
// the last row of a checkpoint, and no operator in between needs the earlier rows, 999 of them are
// wasted. This file finds such tables, from the sinks backward. lower/batch.go merges their changes.
//
// ../doc.go defines "shortcut".

// Mergeable returns the tables whose intermediate rows can affect no output. The parameter taken
// has the plan's shortcuts. The result is nil if the rules of the optimizer are off.
//
// A source qualifies only if it stores a table (Rows), and an operator only if its results are a
// table whose state does not expire. Neither may sort by time. The aggregates that Batched has
// chosen always qualify.
func (s Sinks) Mergeable(g *dag.Graph, taken dag.Shortcuts) map[string]bool {
	if g.Explanation.RulesOff {
		return nil
	}

	// tables starts with the streams whose intermediate rows no reader needs.
	tables, batched := s.unneeded(g, taken, takesMergedChanges), s.Batched(g, taken)
	for i := range g.Sources {
		source := &g.Sources[i]
		tables[source.Name] = tables[source.Name] && source.Rows != nil && passesAtOnce(&source.Stream)
	}
	for i := range g.Operators {
		o := &g.Operators[i]
		tables[o.Name] = batched[o.Name] || tables[o.Name] && o.Out.Table && !expires(g, o) && passesAtOnce(&o.Stream)
	}
	return tables
}

// Batched returns the aggregates that get the step NAME.batch, which merges their results. They are
// the running totals among Mergeable for which neither their own results nor those of any operator
// downstream have event time. This function must keep choosing the same aggregates, because stored
// revisions depend on them; lower/batch.go tells why.
func (s Sinks) Batched(g *dag.Graph, taken dag.Shortcuts) map[string]bool {
	unneeded, batched := s.unneeded(g, taken, readsOnlyCurrentRows), map[string]bool{}
	for i := range g.Operators {
		o := &g.Operators[i]
		batched[o.Name] = unneeded[o.Name] && isRunningTotal(o) && makesTimelessTable(g, o)
	}
	return batched
}

// unneeded returns the streams whose intermediate rows no output needs. Those lead only to sinks
// with net changes, and only through operators for which passes is true.
func (s Sinks) unneeded(
	g *dag.Graph, taken dag.Shortcuts, passes func(*dag.Graph, *dag.OperatorNode) bool,
) map[string]bool {
	streams := map[string]bool{}
	for i := range g.Sources {
		streams[g.Sources[i].Name] = !g.EveryUpdate // with at_least_once, no result may wait for a checkpoint
	}
	for i := range g.Operators {
		streams[g.Operators[i].Name] = !g.EveryUpdate
	}

	need := func(names ...string) {
		for _, name := range names {
			streams[name] = false
		}
	}
	for i := range g.Sinks {
		if k := &g.Sinks[i]; !s.Nets(k) {
			need(k.From...)
		}
	}
	// The need for every row spreads upstream. It starts at the sinks above, and at the inputs of
	// each operator for which the function passes returns false.
	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		if !streams[o.Name] {
			// A shortcut may let an equal operator compute the results of o.
			need(taken.RunsAs(o.Name))
		}
		if !streams[o.Name] || !passes(g, o) {
			need(o.Inputs()...)
		}
	}
	return streams
}

// FeedingState returns the streams that lead to an operator with state, such as a join or an
// aggregate. Merging changes early pays only for those. Any other stream goes straight to sinks,
// which merge its changes at no greater cost.
func FeedingState(g *dag.Graph) map[string]bool {
	var inputs []string
	for i := range g.Operators {
		if o := &g.Operators[i]; o.Keyed {
			inputs = append(inputs, o.Inputs()...)
		}
	}
	return g.Feeding(inputs)
}

// Dimensions returns the streams that lead to the right side of a join. If a new row of such a table were
// held back, the rows of the left side would first be joined without it.
func Dimensions(g *dag.Graph) map[string]bool {
	var right []string
	for i := range g.Operators {
		if o := &g.Operators[i]; o.Sides != nil {
			right = append(right, o.Sides[verb.Right].From...)
		}
	}
	return g.Feeding(right)
}

// isRunningTotal reports whether o is an aggregate of a stream in which each result replaces the
// previous one of its key (Supersedes), and which does not already emit only at checkpoints.
func isRunningTotal(o *dag.OperatorNode) bool {
	return o.Op == dag.Aggregate && o.Compiled.Supersedes && !o.Compiled.EmitsAtBarriers
}

// passesAtOnce reports whether no step of a source or an operator sorts by time. It is also false
// if the stream has a sorted copy, or if a backlog of its records may be sorted for a TTL
// (Demand.Sorted).
func passesAtOnce(s *dag.Stream) bool {
	steps := &s.Ordering
	return !steps.Order.Sorts && !steps.Verb.Sorts && !steps.Rows.Sorts && !s.Pace.Copied && !s.Demand.Sorted
}

// makesTimelessTable reports whether the results of o are a table without event time and expiry.
func makesTimelessTable(g *dag.Graph, o *dag.OperatorNode) bool {
	return o.Out.Table && !o.Out.Timed && !expires(g, o)
}

// readsOnlyCurrentRows reports whether o has no event time, and its rows depend only on the current rows
// of its input tables.
func readsOnlyCurrentRows(g *dag.Graph, o *dag.OperatorNode) bool {
	return makesTimelessTable(g, o) && ignoresFormerRows(o)
}

// takesMergedChanges reports whether o gives the same rows if it gets only the last change of each
// input row. Unlike readsOnlyCurrentRows, it accepts event time that nothing in o uses. That is
// common, because a source has event time for all its readers as soon as one of them is a window.
//
// In either case, o must make a table whose state does not expire, and the rows of its input must
// not become final (In.Final). A final row stays in the results, and a later row with its key is a
// new one, so the last change of a key cannot stand for both.
func takesMergedChanges(g *dag.Graph, o *dag.OperatorNode) bool {
	if !o.In.Timed && !o.Out.Timed {
		return readsOnlyCurrentRows(g, o) && !o.In.Final
	}

	// Two kinds of operator ignore event time. One handles each row alone without state, as a
	// filter or a map does. The other ends with the same rows in any order (AnyOrder), and does not
	// sort (Immediate). An aggregate with first or last is not of that kind, because it compares
	// the times of the changes. Its state reports that it is not Recomputable.
	state, tells := o.Compiled.State.(interface{ Recomputable() bool })
	ignoresTime := o.PassesTable() && !o.ByKey() || o.AnyOrder() && o.Pace.Immediate && (!tells || state.Recomputable())
	return o.Out.Table && !o.In.Final && !expires(g, o) && ignoresTime && passesAtOnce(&o.Stream) &&
		!readsVersions(o) && ignoresFormerRows(o)
}

// readsVersions reports whether o needs the past versions of the rows of an input, as an as-of join
// does.
func readsVersions(o *dag.OperatorNode) bool {
	return o.ReadsVersions(verb.Left) || o.ReadsVersions(verb.Right)
}

// ignoresFormerRows reports whether the rows of o depend only on the current rows of its input
// tables, and not on the changes that led there. That holds for a sum over a table. It does not
// hold for the stored result of a call, or for a lookup (AwaitsTable).
//
// A verb that keeps the latest row of each key (LatestWins) qualifies only if no two rows share a
// key. A verb that the compiler cannot see into (Extension) qualifies only if it unites tables
// (Merger) and the operator sets no new key, under which two of their rows could collide.
func ignoresFormerRows(o *dag.OperatorNode) bool {
	traits := &o.Compiled.Traits
	switch {
	case o.Compiled.Async, traits.StoresResults, traits.Nondeterminism != nil:
		return false
	case traits.LatestWins:
		return traits.UniqueKey
	case o.Op == dag.Join:
		return o.Compiled.MakesTable && !o.Compiled.TwoInputs.AwaitsTable
	}
	return o.Op != dag.Extension || o.Merger() != nil && o.Key == nil
}
