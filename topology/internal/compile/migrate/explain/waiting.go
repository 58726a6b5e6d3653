package explain

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// A step with a TTL sorts a backlog by time, so a checkpoint may have records that wait in the
// step's queue. The package migrate/waiting keeps such records across some edits, although their
// results then differ. If an edit adds sum(tip) and the records lack that column, for example, the
// new sum skips them.

// An added aggregate gets the records that wait in a stage before its operator.
const addedAggregatesGetWaitingRecords decision.Rule = "AddedAggregatesGetWaitingRecords"

// guardSkippedRecords asks for consent if added accumulators skip the records that wait in a stage.
// Their operator asks for it too, but not while it has no entries, as at the start of a backlog.
func guardSkippedRecords(list decision.List) {
	for _, t := range list {
		owner := list.Continued(stepname.Owner(t.To))
		if owner == nil || !owner.MixesPeriods() {
			continue
		}
		for _, w := range slices.Concat(t.Inherited(), []*action.WaitingRecords{t.Waiting()}) {
			i := slices.IndexFunc(list, func(stage decision.Transition) bool { return w.IsSkipped() && stage.From == w.Step })
			if i >= 0 && !list[i].MixesPeriods() {
				list[i].MixPeriods(addedAggregatesGetWaitingRecords, "",
					"the records of a backlog that wait in it lack a field, so the added aggregates skip them")
			}
		}
	}
}

// warnOfBacklogs warns if waiting records are "carried": they are kept although their source gets
// another clock. The comparison of two plans cannot see whether any record waits.
func warnOfBacklogs(before *blueprint.Blueprint, list decision.List) {
	for i := range list {
		t := &list[i]
		if _, sorts := before.BacklogIn(t.From); !sorts && inspect.IsArrivalStage(before.Operator(t.From)) {
			// This stage Order passes live records on at once, and sorts no backlog either, so no
			// record waits in it. The operator that the stage belongs to gets the warnings.
			continue
		}
		// These are the queues that the step takes over from other steps, and its own.
		all := slices.Concat(t.Inherited(), []*action.WaitingRecords{t.Waiting()})
		if slices.ContainsFunc(all, (*action.WaitingRecords).IsCarried) {
			t.Warn("", t.Changes[0].Fate, "if records of a backlog wait in it, they come first, "+
				"and the TTL of their keys starts again at the current time")
		}
	}
}

// AdviseDrops handles an edit that removes the sink of a topic while finished results still wait
// for it. The job then still writes those results to the topic, and warns of that in Changes[1].
// AdviseDrops adds to that warning that --drop-state discards them instead. dropName returns the
// value of the flag for a step, which depends on the stored entries.
func AdviseDrops(list decision.List, dropName func(step string) string) {
	for _, t := range list {
		if f := action.Get[*action.Forward](t.Actions); f != nil && f.LosesSink {
			t.Changes[1].Reason += "; if another job continues with the same records, pass --drop-state=" +
				dropName(f.Step) + ", or both write them"
		}
	}
}
