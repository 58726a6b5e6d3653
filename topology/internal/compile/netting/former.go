package netting

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// A map over a table may fail on a row that exists only for a moment, as total / n does while n is
// 0 in the middle of an update. The failing row has no result, so the map would delete its former
// result, and insert a new one right after. Keeping the former result until the checkpoint barrier
// avoids that tombstone. This file finds the operators for which the delay is harmless.
//
// ../doc.go defines "final row" and "shortcut".

// KeepFormerRows returns the operators that may keep the former result of a failing row until the
// barrier. Such an operator handles each row of a table alone and keeps its key, and no state
// expires at it or upstream. The delay must not change the rows with which any reader ends up.
//
// taken has the shortcuts of the plan. An operator that runs in place of an equal one must also
// meet the needs of that one's readers.
func KeepFormerRows(g *dag.Graph, taken dag.Shortcuts) map[string]bool {
	// urgent has the streams with a reader that needs each deletion at once. It spreads upstream.
	urgent := map[string]bool{}
	for i := range g.Sinks {
		k := &g.Sinks[i]
		// If other streams write to the same topic, a late tombstone could delete a row of theirs. If
		// the sink gets all changes in event-time order (repeatsEachRecord), the same input must give
		// the same records, whenever the checkpoints happen.
		for _, input := range k.From {
			urgent[input] = urgent[input] || g.HasOtherWriters(k) || repeatsEachRecord(g, k)
		}
	}

	keep, expiring, ordered := map[string]bool{}, expiringTables(g), orderedTables(g)
	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		// mayWait is true if a late change is harmless to o and to all its readers. If it is not,
		// the inputs of o become urgent. Only a filter or a map (PassesTable) that sets no key
		// keeps former results itself, and not on the way to a database.
		mayWait := !urgent[o.Name] && !expiring[o.Name] && takesLateChanges(g, o)
		keep[o.Name] = mayWait && o.PassesTable() && o.Key == nil && !ordered[o.Name]
		// RunsAs names the equal operator, if any, that computes the results of o.
		for _, input := range append([]string{taken.RunsAs(o.Name)}, o.Inputs()...) {
			urgent[input] = urgent[input] || !mayWait
		}
	}
	return keep
}

// orderedTables returns the tables whose rows reach a database. Their deletions must keep their
// order: a UNIQUE constraint may accept a new row only after an old one is gone.
//
// The right side of a join is left out, so it may keep its former results. If a failed right row
// were deleted at once, the join would delete the results of all left rows that match it. Those
// tombstones would lack the mark of deletion.MarkFailed, and so look like real deletions.
func orderedTables(g *dag.Graph) map[string]bool {
	ordered := map[string]bool{}
	for i := range g.Sinks {
		for _, input := range g.Sinks[i].From {
			ordered[input] = ordered[input] || dag.WritesDatabase(&g.Sinks[i])
		}
	}
	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		for _, input := range o.InputsBySide()[verb.Left] {
			ordered[input] = ordered[input] || ordered[o.Name]
		}
	}
	return ordered
}

// expiringTables returns the operators at which or before which state expires. That includes a join
// whose rows become final at some age (FinalAfter).
func expiringTables(g *dag.Graph) map[string]bool {
	return downstream(g, func(o *dag.OperatorNode) bool {
		return expires(g, o) || o.Compiled.TwoInputs != nil && o.Compiled.TwoInputs.FinalAfter > 0
	})
}

// expires reports whether o drops state over time: it has a TTL, its rows become final, or its verb
// declares an expiry of its own.
func expires(g *dag.Graph, o *dag.OperatorNode) bool {
	return g.TTLOf(o) > 0 || o.Out.Final || o.Compiled.Time == verb.InOrderWithExpiry
}

// takesLateChanges reports whether o ends up with the same rows if a change is delayed, or merged
// with the next one of its key. It does not if it emits a stream, has a sorted copy, sorts its rows
// by time, or picks the latest of several rows with one key.
func takesLateChanges(g *dag.Graph, o *dag.OperatorNode) bool {
	switch traits := &o.Compiled.Traits; {
	case !o.Out.Table, traits.LatestWins && !traits.UniqueKey, o.Pace.Copied, o.Ordering.Rows.Sorts:
		return false
	// A filter or a map handles each row alone. A join of tables, or a verb that gives a table a
	// unique new key (LatestWins), qualifies if it ends with the same rows in any order (AnyOrder)
	// and does not sort (Immediate).
	case o.PassesTable(), (o.Op == dag.Join || traits.LatestWins) && o.AnyOrder() && o.Pace.Immediate:
		return true
	}
	return readsOnlyCurrentRows(g, o)
}
