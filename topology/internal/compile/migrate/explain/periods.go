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

// The aggregates that a join or an OVER puts into one row cover the same records.
const joinedAggregatesCoverOnePeriod decision.Rule = "JoinedAggregatesCoverOnePeriod"

// guardMixedPeriods finds each operator whose accumulators start empty in the middle of a stream, and
// whose results are combined with those of accumulators that continue. Such an edit needs consent,
// unless the older operator has no entries. If the empty operator has lost its state, the consent to
// that loss suffices. Package verbstate judges a field that is added to a continuing operator.
func guardMixedPeriods(before, now *blueprint.Blueprint, list decision.List) {
	names := diff.NamesOf(before, now)
	for i := range list {
		t := &list[i]
		if !startsMidStream(before, now, t) {
			continue
		}

		for _, older := range olderAccumulators(now, list, t.To) {
			reason := fmt.Sprintf("%s covers only the records from now on, and its results are combined with those of %s, "+
				"which also cover earlier records; for complete values, reprocess the input with weir rebuild",
				names.Step(t.To), names.Step(older.To))
			if len(t.Losses()) > 0 {
				t.Warn("", verb.New, reason)
			} else {
				older.MixPeriods(joinedAggregatesCoverOnePeriod, "", reason)
			}
		}
	}
}

// startsMidStream reports whether an operator has empty accumulators and misses the earlier records
// of a source, because that source resumes from stored offsets. The reader of a table (a step with
// Mirrors) misses none, because it gets the stored rows. The same holds for a step that a backfill
// computes (Computed). A new window lacks none either, because it skips its partial period.
func startsMidStream(before, now *blueprint.Blueprint, t *decision.Transition) bool {
	o := now.Operator(t.To)
	if o == nil || o.Name != t.To { // it is removed, or a sorted copy
		return false
	}
	if t.Continues() || !inspect.Accumulates(o) || t.Changes[0].Fate == decision.Computed || len(o.Mirrors) > 0 {
		return false
	}
	if inspect.HasWindows(now, o) {
		return false
	}
	return slices.ContainsFunc(inspect.SourcesOf(now, t.To), func(name string) bool {
		return before.Resumes(name)
	})
}

// olderAccumulators returns the operators that continue with their accumulators, and whose results
// meet those of the given one in a row.
func olderAccumulators(now *blueprint.Blueprint, list decision.List, operator string) []*decision.Transition {
	var downstream []*blueprint.OperatorBlueprint
	for i := range now.Operators {
		if o := &now.Operators[i]; now.Reaches(operator, []string{o.Name}) {
			downstream = append(downstream, o)
		}
	}
	return slices.DeleteFunc(list.Continuing(), func(t *decision.Transition) bool {
		meets := func(o *blueprint.OperatorBlueprint) bool { return combines(now, o, operator, t.To) }
		return !inspect.Accumulates(now.Operator(t.To)) || !slices.ContainsFunc(downstream, meets)
	})
}

// combines reports whether o puts the results of the operators a and b into one row. A join does, and
// so does an over, which adds its own results to each input record. An aggregate does if it reads a
// union of the two.
func combines(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint, a, b string) bool {
	feeds := func(from, to string) bool { return now.Reaches(from, []string{to}) }
	if !feeds(a, o.Name) || !feeds(b, o.Name) {
		return false
	}
	_, right := inspect.JoinSides(o)
	return len(right) > 0 || o.StateKind == inspect.OverKind || inspect.Accumulates(o) && !feeds(a, b) && !feeds(b, a)
}
