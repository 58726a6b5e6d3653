package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/analysis"
	"github.com/weirstream/weir/sql/relation"
)

// A GROUP BY window_end over the results of a window could free each key once that window has
// closed. Its rows then become final with the window, and so can those of any step with a window
// bound in its key. But such a step drops late records, and a binary that knows no final rows
// cannot read its state. So steps normally become final only if the script sets weir.final_windows.
// They do so without the setting if all of this holds: a regular join would otherwise keep every
// row forever, no record can be late, and no sink stores the rows of several windows under one key.
// In the code, a step that becomes final with a window is said to close.

// endsWithWindow describes the state of a window, and that of a step that becomes final with one.
const endsWithWindow = "state ends with its window"

// findFinalWindows decides which steps become final with a window (e.windows), and which would if
// the script asked for that (e.ifAsked). asked is the setting weir.final_windows.
//
// Without the setting, steps become final only for the sake of the regular joins that have no TTL.
// The loop drops each join that would not become final anyway, until the rest is stable.
func (e *expiry) findFinalWindows(all []*relation.Relation, asked bool) {
	if asked {
		e.windows = finalWindowsExcept(all, e.hasTTL, joinsByKey)
		e.ifAsked = e.windows
		return
	}

	e.ifAsked = finalWindowsExcept(all, e.hasTTL, needsFinalRows)

	// A step that becomes final cannot be given a TTL by a later edit. So the inputs of a join must
	// not become final for its sake if the join itself would still keep its rows.
	joins := slices.DeleteFunc(slices.Clone(all), func(r *relation.Relation) bool { return !e.lacksTTL(r) })
	for before := -1; len(joins) != before; {
		before = len(joins)
		e.windows = e.finalWindowsFor(all, joins)
		joins = slices.DeleteFunc(joins, func(r *relation.Relation) bool { return !e.windows.Closes(r) })
	}
}

// finalWindowsFor returns the steps that become final for the sake of the given joins, in a script
// without weir.final_windows. A step with a TTL never does. A step that reads a stream does only if
// it is one of the joins or upstream of one, and if no record of that stream can be late.
func (e *expiry) finalWindowsFor(all, joins []*relation.Relation) *analysis.FinalWindows {
	var needed []*relation.Relation
	for _, r := range joins {
		needed = upstream(needed, r)
	}

	punctual := punctuality{}
	excludes := func(r *relation.Relation) bool {
		mustAsk := func(in *relation.Relation) bool {
			return isStream(in) && (!slices.Contains(needed, r) || !punctual.of(in))
		}
		return e.hasTTL(r) || slices.ContainsFunc(r.Inputs(), mustAsk)
	}
	return finalWindowsExcept(all, excludes, needsFinalRows)
}

// finalWindowsExcept returns the steps that can become final, apart from those that excludes names.
// It also leaves out each step whose final rows a reader would still need. That can keep further
// steps from becoming final, so it repeats the search until nothing changes.
func finalWindowsExcept(
	all []*relation.Relation, excludes func(*relation.Relation) bool, needs rowNeed,
) *analysis.FinalWindows {
	var kept []*relation.Relation
	allows := func(r *relation.Relation) bool { return !excludes(r) && !slices.Contains(kept, r) }
	for {
		found := analysis.NewFinalWindows(allows)
		more := mustKeepRows(all, found, needs)
		if more == nil {
			return found
		}
		kept = append(kept, more...)
	}
}

// rowNeed reports whether r needs its inputs to keep their rows, because the results of r would
// change if those rows became final and left the state.
type rowNeed func(r *relation.Relation, found *analysis.FinalWindows) bool

// joinsByKey reports whether r is a join other than a regular one, and does not become final
// itself. The inputs of such a join must keep their rows. A final row leaves the state, so the join
// would no longer find a final right row, and could no longer update the result of a final left
// row.
func joinsByKey(r *relation.Relation, found *analysis.FinalWindows) bool {
	return r.Join != nil && r.Join.Kind != relation.Regular && !found.Closes(r)
}

// needsFinalRows reports whether the inputs of r must keep their rows. That holds for the joins of
// joinsByKey, and for a step that gives the rows of several windows one key in a sink. If a row of
// a later window is inserted under that key and then deleted, the step should fall back to the row
// of the earlier window. If that row is final and has left the state, the step deletes the key in
// the sink instead.
func needsFinalRows(r *relation.Relation, found *analysis.FinalWindows) bool {
	return joinsByKey(r, found) || mixesWindows(r, found)
}

// mixesWindows reports whether r gives its rows the key of a sink, and that key has no window bound.
func mixesWindows(r *relation.Relation, found *analysis.FinalWindows) bool {
	return r.Rank != nil && r.Rank.LatestWins && !found.HoldsBound(r.Rank.Key, r.Rank.Input)
}

// warnOfMixedWindows warns if weir.final_windows lets final rows reach a step r for which
// mixesWindows is true; see needsFinalRows for the harm.
func (l *lowering) warnOfMixedWindows(r *relation.Relation) {
	found := l.expiry.windows
	if !mixesWindows(r, found) || closingSteps(slices.Clone(r.Inputs()), found) == nil {
		return
	}

	l.report.Warnf(r.Pos, "several windows may share the PRIMARY KEY of this sink, and deleting a later row then "+
		"deletes the final row of an earlier window; add the window bound to that key, or remove 'weir.final_windows'")
}

// lacksTTL reports whether r is a regular join with a side that grows and has no TTL. Such a join
// gets a warning unless it becomes final with a window.
func (e *expiry) lacksTTL(r *relation.Relation) bool {
	unbounded := func(side *relation.Side) bool { return side.Grows() && e.ofSide(side) == "" }
	return r.Join != nil && r.Join.Kind == relation.Regular && (unbounded(r.Join.Left) || unbounded(r.Join.Right))
}

// mustKeepRows returns the steps whose final rows would reach a reader that needs them later.
func mustKeepRows(all []*relation.Relation, found *analysis.FinalWindows, needs rowNeed) []*relation.Relation {
	var next []*relation.Relation
	for _, r := range all {
		if needs(r, found) {
			next = append(next, r.Inputs()...)
		}
	}
	return closingSteps(next, found)
}

// boundedByInput reports whether a group or a rank has state only for the current rows of its
// input. That is not so if the input is a stream, or if its rows become final by a TTL or with a
// window.
func (e *expiry) boundedByInput(r *relation.Relation) bool {
	return !e.grows(r) && closingSteps(slices.Clone(r.Inputs()), e.windows) == nil
}

// closingSteps searches upstream from the relations in next, and returns the nearest steps that
// become final with a window. The search ends at a stream, and at a group or a rank that does not
// become final, because no final rows come from there. It may overwrite the array of next.
func closingSteps(next []*relation.Relation, found *analysis.FinalWindows) (steps []*relation.Relation) {
	for seen := map[*relation.Relation]bool{}; len(next) > 0; next = next[1:] {
		r := next[0]
		switch {
		case seen[r], isStream(r):
		case found.Closes(r):
			steps = append(steps, r)
		case r.Rank == nil && (r.Query == nil || r.Query.Group == nil): // it passes final rows on
			next = append(next, r.Inputs()...)
		}
		seen[r] = true
	}
	return steps
}

// punctuality caches, for each stream, whether it is free of late records because a step upstream
// has removed them.
type punctuality map[*relation.Relation]bool

// of reports whether the stream r has no late records. A topic can have them, and so can
// MATCH_RECOGNIZE (see warnOfLastMatches) and a call with timers. The results of a group or a top-N
// with a window have none. Any other step has none if its input streams have none.
func (p punctuality) of(r *relation.Relation) bool {
	punctual, done := p[r]
	switch {
	case done, r.Table != nil, r.Recognize != nil, r.HasTimers():
	case r.Query != nil && r.Query.Group != nil, r.Rank != nil && r.Rank.Window != nil:
		punctual = true
	default:
		punctual = !slices.ContainsFunc(r.Inputs(), func(in *relation.Relation) bool { return isStream(in) && !p.of(in) })
	}

	p[r] = punctual
	return punctual
}

// finalAt gives the operator of r the time at which a key is final, if there is one.
func (l *lowering) finalAt(o section, r *relation.Relation) {
	if at := l.expiry.windows.At(r); at != nil {
		o.set("final_at", expression(at.FullText()))
		l.inEventTime(r)
	}
}

// setATTL is the advice in each warning about state without a bound.
const setATTL = "SET 'table.exec.state.ttl' to a duration, or to '0' to accept that"

// fixFor tells how to bound the state of r.
func (e *expiry) fixFor(r *relation.Relation) string {
	if e.ifAsked.Closes(r) {
		return "SET 'weir.final_windows' = 'true' to end each key with its window, or " + setATTL
	}
	return setATTL
}
