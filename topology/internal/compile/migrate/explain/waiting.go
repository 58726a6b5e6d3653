package explain

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// A step with a TTL sorts a backlog by time, so a checkpoint may have records that wait in the
// step's queue. The package migrate/waiting keeps such records across some edits, although their
// results then differ. If an edit adds sum(tip) and the records lack that column, for example, the
// new sum skips them. The comparison of the two plans cannot see whether any record waits, so these
// warnings begin with "if".

// warnOfBacklogs warns where the results of an edit depend on whether records wait. Waiting records
// are "carried" if they are kept although their source gets another clock, and "skipped" if new
// accumulators ignore them.
func warnOfBacklogs(before *blueprint.Blueprint, list decision.List) {
	for i := range list {
		t := &list[i]
		if _, sorts := blueprint.BacklogIn(before, t.From); !sorts && inspect.IsArrivalStage(before.Operator(t.From)) {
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
		if slices.ContainsFunc(all, (*action.WaitingRecords).IsSkipped) {
			t.Warn("", t.Changes[0].Fate, "if records of a backlog wait in it, its new aggregate functions skip them")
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
