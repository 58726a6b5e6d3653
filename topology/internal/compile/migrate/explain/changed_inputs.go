package explain

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/verb"
)

// If an edit changes a map from cents to euros, a sum downstream still fits its state, and adds
// euros to the stored cents. The user may intend such an edit, so it is accepted with a warning.

// warnOfChangedInputs warns of each accumulator that continues although the steps before it now
// give it other records or other values. A step without a list of accumulators, such as a top, gets
// one warning as a whole. before must have the column names that were stored.
//
// A provenance.Input traces the input of a step back to the sources. A changed filter gives it
// other records, and a changed formula gives it other values.
func warnOfChangedInputs(before, now *blueprint.Blueprint, list decision.List) {
	now = withFormerLookups(before, now)
	for _, t := range list.Continuing() {
		p := diff.NewPair(before, now, before.Operator(t.From), now.Operator(t.To))
		// Only a step that combines records can mix them, and only if a step upstream has changed.
		// p.Is is nil if withFormerLookups has returned a form that lacks the step.
		if p.Is == nil || !combinesRecords(p.Is) || p.SameSteps() {
			continue
		}

		was := provenance.Input{Pipeline: before, Streams: p.Was.From}
		is := provenance.Input{Pipeline: now, Streams: p.Is.From}
		otherRecords := is.HasOtherRecords(was)
		if !p.Aggregates() && (otherRecords || hasOtherArguments(p, was, is)) {
			t.Warn("", verb.Kept, "its input is now computed in another way, so its results mix old and new "+
				"records; to avoid that, reprocess the input with weir rebuild")
		}

		for _, f := range p.Is.Accumulators() {
			stored := p.Was.Accumulators()
			i := stored.Index(f.Name)
			if i < 0 {
				continue
			}

			// Other records affect every accumulator. Other values are checked only for an
			// unchanged call, because the comparison of the state has already judged an edited one.
			if otherRecords || stored[i].SameCall(f) && is.HasOtherValues(was, p.Argument(p.Is, f.Argument)) {
				t.Warn(f.Name, verb.Kept, fmt.Sprintf("its input is now computed in another way, so %s mixes old and "+
					"new records; to avoid that, reprocess the input with weir rebuild", f.Name))
			}
		}
	}
}

// withFormerLookups returns now in the form of the script that the stored job has run. A script can
// have a second form whose lookups keep the order of each Kafka key; see check/key_order.go. Its
// steps differ, but give the same records, so a job that switches to it should get no warning.
//
// If now is that second form, Unordered is the first, and OrderedLookups names the lookups that
// differ. In the second form they are broadcast lookups. So the stored job has run the first form
// if it has some of those lookups, and has stored none of them as a broadcast lookup.
func withFormerLookups(before, now *blueprint.Blueprint) *blueprint.Blueprint {
	g := now.Graph()
	if g == nil || g.Unordered == nil {
		return now
	}
	wasOrdered := func(lookup string) bool { return inspect.WasBroadcastLookup(now, before.Operator(lookup)) }
	wasStored := func(lookup string) bool { return before.Operator(lookup) != nil }
	if slices.ContainsFunc(g.OrderedLookups, wasOrdered) || !slices.ContainsFunc(g.OrderedLookups, wasStored) {
		return now
	}
	return blueprint.Of(g.Unordered)
}

// combinesRecords reports whether one result of o can mix records from before and after the edit.
// That holds for an aggregate, the verb over (SQL's OVER), and a top over a stream. A top over a
// table is told apart by Mirrors, which names the tables that its state is made from.
func combinesRecords(o *blueprint.OperatorBlueprint) bool {
	return inspect.Accumulates(o) || o.StateVerb() == inspect.TopKind && len(o.Mirrors) == 0
}

// hasOtherArguments reports whether a column of the step keeps its formula, but seems to get other
// values. was and is are the stored and the new input of the step.
func hasOtherArguments(p diff.Pair, was, is provenance.Input) bool {
	for _, c := range p.Is.Step.Columns {
		if c.Same(p.Was.Step.Column(c.Name)) && is.HasOtherValues(was, c.Tree) {
			return true
		}
	}
	return false
}
