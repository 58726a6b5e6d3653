package migrate

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// resumeBackfill continues the backfill of before, and reports whether it does. That requires an
// unchanged pipeline.
func resumeBackfill(before, now *blueprint.Blueprint, list []Transition) bool {
	work := before.Backfill
	if work == nil || blueprint.GraphOf(now) == nil ||
		pipelineText(before) != pipelineText(asRankedIn(before, now)) ||
		slices.ContainsFunc(pairsOf(before, now), func(p operatorPair) bool { return !sameStep(p.was, p.is) }) {
		return false
	}
	// A blueprint does not show table: false on the way to a sink.
	isStream := func(s backfill.Sink) bool { return tableOf(now, s.From) == "" }
	differs := func(t Transition) bool { return t.Empty || t.From != t.To }
	if slices.ContainsFunc(work.Sinks, isStream) || slices.ContainsFunc(list, differs) {
		return false
	}
	for i := range list {
		if t := &list[i]; work.Computes(t.To) || slices.Contains(work.Tables, t.To) {
			t.backfill = work
			t.note("its unfinished recomputation continues")
		}
	}
	return true
}

// pipelineText is the text of b without its steps, and without what a running job adds to it.
func pipelineText(b *blueprint.Blueprint) string {
	plain := blueprint.Blueprint{Sources: b.Sources, Operators: slices.Clone(b.Operators), Sinks: b.Sinks, Times: b.Times}
	for i := range plain.Operators {
		plain.Operators[i].KeyForm, plain.Operators[i].StateForm = 0, 0
		plain.Operators[i].Does, plain.Operators[i].Step = "", nil
		plain.Operators[i].State = withoutForm(plain.Operators[i].State)
		plain.Operators[i].PrimaryKey, plain.Operators[i].Pruned = nil, nil
		plain.Operators[i].SameAs, plain.Operators[i].Skips = "", nil
		plain.Operators[i].Bypassed = false
	}
	return plain.Text()
}

// withoutForm returns the part of a layout that a conversion keeps. l may be nil.
func withoutForm(l *aggregate.Layout) *aggregate.Layout {
	if l == nil {
		return nil
	}
	plain := *l
	plain.Form, plain.Shared = 0, false
	return &plain
}

// abandonBackfill gives up the state that the backfill of before has half computed. A new backfill
// may then compute it again.
func abandonBackfill(before, now *blueprint.Blueprint, list []Transition) {
	work := before.Backfill
	for i := range list {
		switch t := &list[i]; {
		case work == nil || !t.continues:
		case halfComputed(before, t.From):
			verdict := *t
			t.giveUp("its recomputation is unfinished")
			if rekeyerOf(now, t.To) != nil {
				t.apartFromPairs = &verdict
			}
		case slices.Contains(work.Tables, t.From):
			t.marking = stage.ClearMarks
		}
	}
}

// halfComputed reports whether the backfill of before computes the state of a step.
func halfComputed(before *blueprint.Blueprint, step string) bool {
	work, owner := before.Backfill, stepname.Owner(step)
	storesPositions := work.Computes(owner) && !before.Operator(owner).HasState()
	return storesPositions || work.Computes(step) || slices.ContainsFunc(before.Operator(step).Mirrors, work.Computes)
}

// BackfillInFlight returns the stored destinations of in-flight records after the start of a
// backfill. It leaves out the operators that read only tables, because the scan covers those
// records. It renames a lookup, so that the plan has no place for its records: they mix the stream
// with outdated rows. It does the same for a reader whose records the scan may lack.
// It leaves out a lookup whose records Forward takes over.
func BackfillInFlight(list []Transition, destinations []string) (remaining []string) {
	for _, name := range destinations {
		i := slices.IndexFunc(list, func(t Transition) bool {
			return (t.computedAs != notRecomputable || t.reentry != nil) && namesKeyedStep(name, t.From)
		})
		switch {
		case i < 0:
			remaining = append(remaining, name)
		case list[i].reentry.takesInFlight():
		case list[i].computedAs == lookup || list[i].needsInFlight:
			remaining = append(remaining, FormerPrefix+name)
		}
	}
	return remaining
}

func namesKeyedStep(destination, step string) bool {
	return strings.HasPrefix(destination, physical.StepPrefix+step+" by ")
}
