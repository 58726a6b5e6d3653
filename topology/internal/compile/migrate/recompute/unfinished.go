package recompute

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/borrowed"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// A job can stop in the middle of a backfill, for example when an aggregate has counted half the
// rows of its table. With the same pipeline, the scan goes on. After another edit, the two halves
// might follow different rules, so the aggregate's state is given up, and a new backfill starts
// from the beginning if it can.
//
// ../../doc.go defines "backfill", "top" and "blueprint".

// State that a backfill has half computed continues only in the same pipeline.
const backfillEndsBeforeTheNextEdit decision.Rule = "BackfillEndsBeforeTheNextEdit"

// resumeBackfill continues the unfinished backfill of the stored plan, and reports whether it does.
// That requires an unchanged pipeline.
func resumeBackfill(before, now *blueprint.Blueprint, list decision.List) bool {
	work := before.Backfill
	// pipelineText omits the expression trees, so SameStep compares those for each step.
	if work == nil || now.Graph() == nil ||
		pipelineText(before) != pipelineText(asRankedIn(before, now)) ||
		slices.ContainsFunc(diff.PairsOf(before, now), func(p diff.Pair) bool { return !diff.SameStep(p.Was, p.Is) }) {
		return false
	}
	// The texts are equal even if the edit has added table: false before a sink. That sink now
	// reads a stream, and cannot take the scanned rows.
	isStream := func(s backfill.Sink) bool { return inspect.TableOf(now, s.From) == "" }
	// A step that starts empty, or has another name than the stored one, also counts as an edit.
	differs := func(t decision.Transition) bool { return t.Empty || t.From != t.To }
	if slices.ContainsFunc(work.Sinks, isStream) || slices.ContainsFunc(list, differs) {
		return false
	}
	// A recreated topic needs all rows, including those that the scan has passed.
	if slices.ContainsFunc(now.Sinks, func(k blueprint.SinkBlueprint) bool { return hasLostRows(before, now, &k) }) {
		return false
	}
	for i := range list {
		if t := &list[i]; work.Computes(t.To) || slices.Contains(work.Tables, t.To) {
			t.Do(action.Backfill{Work: work})
			t.Note("its unfinished recomputation continues")
		}
	}
	return true
}

// pipelineText returns a text by which to compare two pipelines. It omits the expression trees
// (Step), which the caller compares separately, and the descriptions for people (Does). It also
// omits what a running job chooses, such as key forms and shortcuts, and the storage versions and
// primary keys.
func pipelineText(b *blueprint.Blueprint) string {
	plain := blueprint.Blueprint{Sources: b.Sources, Operators: slices.Clone(b.Operators), Sinks: b.Sinks, Times: b.Times}
	for i := range plain.Operators {
		plain.Operators[i].KeyForm, plain.Operators[i].StateForm = 0, 0
		plain.Operators[i].Does, plain.Operators[i].Step = "", nil
		plain.Operators[i].State = inspect.WithoutForm(plain.Operators[i].State)
		plain.Operators[i].PrimaryKey, plain.Operators[i].Pruned = nil, nil
		plain.Operators[i].SameAs, plain.Operators[i].Skips = "", nil
		plain.Operators[i].Bypassed, plain.Operators[i].Star = false, nil
	}
	return plain.Text()
}

// abandonBackfill gives up the state that the stored plan's backfill has half computed. A new
// backfill may then compute it again. A table that was only scanned keeps its rows, and only loses
// the marks that tell which rows are yet to be scanned.
//
// A broadcast lookup may also hold waiting records, which no scan can bring back. So before its
// state is given up, a copy of its transition is saved in History.ApartFromPairs. computeLookup
// uses that copy to keep those records.
func abandonBackfill(before, now *blueprint.Blueprint, list decision.List) {
	work := before.Backfill
	for i := range list {
		switch t := &list[i]; {
		case work == nil || !t.Continues():
		case halfComputed(before, t.From):
			verdict := *t
			t.GiveUp(backfillEndsBeforeTheNextEdit, "its recomputation is unfinished")
			if inspect.RekeyerOf(now, t.To) != nil {
				t.History.ApartFromPairs = &verdict
			}
		case slices.Contains(work.Tables, t.From):
			t.Do(action.MarkRows{Marking: stage.ClearMarks})
		}
	}
}

// halfComputed reports whether the stored plan's backfill computes the state of a step. That
// includes the stages with the results of a computed reader. A backfill can also compute an
// operator that has no state itself: a map whose table stores the positions of a top (see
// positions.go). All steps of such an operator count.
func halfComputed(before *blueprint.Blueprint, step string) bool {
	work, owner := before.Backfill, stepname.Owner(step)
	storesPositions := work.Computes(owner) && !before.Operator(owner).HasState()
	return storesPositions || work.Computes(step) || slices.ContainsFunc(before.Operator(step).Mirrors, work.Computes)
}

// asRankedIn returns a copy of the new plan in which tops are described as in the stored plan,
// where they differ only because Weir was upgraded. That must not count as an edit. There are two
// such differences. A top may start to key its rows by slots, which stay the same when ranks
// change, in place of their positions. Its table may start to read the rows from the top, in place
// of storing a copy. Neither difference needs a conversion of the stored entries.
func asRankedIn(before, now *blueprint.Blueprint) *blueprint.Blueprint {
	plan := *now
	plan.Operators = slices.Clone(now.Operators)
	for i := range plan.Operators {
		is := &plan.Operators[i]
		was := before.Operator(is.Name)
		stored, current := inspect.TopOf(was), inspect.TopOf(is)

		// keepsLists is the first of the two differences, and keepsRows the second.
		keepsLists := stored != nil && current != nil && current.StartsSlots(stored)
		keepsRows := was != nil && borrowed.IsTable(now, is.Name) && !borrowed.IsTable(before, is.Name)
		if keepsLists || keepsRows {
			is.StateSpec, is.Mirrors = was.StateSpec, was.Mirrors
		}
	}
	return &plan
}
