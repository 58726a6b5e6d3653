package netting

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// A count that gets 1,000 records of one key emits 1,000 rows. If every sink behind it writes only
// the last row of a checkpoint, and no operator in between depends on the others, 999 of them are
// wasted. This file finds such aggregates, from the sinks backward. lower/batch.go gives each a
// step that merges its rows.
//
// ../doc.go defines "shortcut".

// Batched returns the aggregates over streams whose intermediate rows can affect no output. taken are
// the shortcuts of the plan.
func (s Sinks) Batched(g *dag.Graph, taken dag.Shortcuts) map[string]bool {
	// With at_least_once, no result may wait for a checkpoint.
	if g.EveryUpdate {
		return nil
	}

	needsEveryRow := map[string]bool{}
	need := func(streams ...string) {
		for _, name := range streams {
			needsEveryRow[name] = true
		}
	}
	for i := range g.Sinks {
		if k := &g.Sinks[i]; !s.Nets(k) {
			need(k.From...)
		}
	}

	batched := map[string]bool{}
	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		if needsEveryRow[o.Name] {
			// A shortcut may let an equal operator compute the results of o.
			need(taken.RunsAs(o.Name))
		}
		if needsEveryRow[o.Name] || !readsOnlyCurrentRows(g, o) {
			need(o.Inputs()...)
		}
		batched[o.Name] = !needsEveryRow[o.Name] && isRunningTotal(o) && makesTimelessTable(g, o)
	}
	return batched
}

// isRunningTotal reports whether o is an aggregate in which each result replaces the previous one
// of its key (Supersedes), and which does not already emit only at checkpoints.
func isRunningTotal(o *dag.OperatorNode) bool {
	return o.Op == dag.Aggregate && o.Compiled.Supersedes && !o.Compiled.EmitsAtBarriers
}

// makesTimelessTable reports whether the results of o are a table without event time and expiry.
func makesTimelessTable(g *dag.Graph, o *dag.OperatorNode) bool {
	return o.Out.Table && !o.Out.Timed && !expires(g, o)
}

// readsOnlyCurrentRows reports whether the rows of o depend only on the current rows of its input
// tables, and not on the changes that led there. That holds for a sum over a table. It does not
// hold for the stored result of a call, or for a lookup (AwaitsTable). A verb that keeps the latest
// row of each key (LatestWins) qualifies only if no two rows share a key. A verb that the compiler
// cannot see into (Extension) qualifies only if it unites tables (Merger).
func readsOnlyCurrentRows(g *dag.Graph, o *dag.OperatorNode) bool {
	traits := &o.Compiled.Traits
	switch {
	case !makesTimelessTable(g, o), o.Compiled.Async, traits.StoresResults, traits.Nondeterminism != nil:
		return false
	case traits.LatestWins:
		return traits.UniqueKey
	case o.Op == dag.Join:
		return o.Compiled.MakesTable && !o.Compiled.TwoInputs.AwaitsTable
	}
	return o.Op != dag.Extension || o.Merger() != nil && o.Key == nil
}
