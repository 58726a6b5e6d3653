package explain

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that a job has counted orders for a year. An edit adds a count of refunds, and joins both
// to get a ratio. The new count starts today, so the ratio is far too low, although no state is
// lost.

// warnOfMixedPeriods warns of each operator whose accumulators start empty in the middle of a
// stream, if its results are combined with those of accumulators that continue. A field that is
// added to a continuing operator is not covered here, because its verb warns of that.
func warnOfMixedPeriods(before, now *blueprint.Blueprint, list decision.List) {
	for i := range list {
		t := &list[i]
		if !startsMidStream(before, now, t) {
			continue
		}

		if older := olderAccumulators(now, list, t.To); older != "" {
			t.Warn("", verb.New, fmt.Sprintf("it covers only the records from now on, and its results are "+
				"combined with those of %s, which also cover earlier records; "+
				"for complete values, reprocess the input with weir rebuild", diff.NamesOf(before, now).Step(older)))
		}
	}
}

// startsMidStream reports whether an operator has empty accumulators and misses the earlier records
// of a source, because that source resumes from stored offsets. The reader of a table (a step with
// Mirrors) misses none, because it gets the stored rows. The same holds for a step that a backfill
// computes (Computed).
func startsMidStream(before, now *blueprint.Blueprint, t *decision.Transition) bool {
	o := now.Operator(t.To)
	if o == nil || o.Name != t.To { // it is removed, or a sorted copy
		return false
	}
	if t.Continues() || !inspect.Accumulates(o) || t.Changes[0].Fate == decision.Computed || len(o.Mirrors) > 0 {
		return false
	}
	return slices.ContainsFunc(inspect.SourcesOf(now, t.To), func(name string) bool {
		return blueprint.Resumes(before, name)
	})
}

// olderAccumulators returns an operator that continues with its accumulators, and whose results
// meet those of the given one. It returns "" if there is none. Results meet in an operator with
// several inputs, or in an over, which adds its own results to each input record.
func olderAccumulators(now *blueprint.Blueprint, list decision.List, operator string) string {
	for i := range now.Operators {
		meeting := &now.Operators[i]
		combines := len(meeting.From) > 1 || meeting.StateKind == inspect.OverKind
		if !combines || !blueprint.Reaches(now, operator, []string{meeting.Name}) {
			continue
		}

		for _, t := range list.Continuing() {
			if inspect.Accumulates(now.Operator(t.To)) && blueprint.Reaches(now, t.To, []string{meeting.Name}) {
				return t.To
			}
		}
	}
	return ""
}
