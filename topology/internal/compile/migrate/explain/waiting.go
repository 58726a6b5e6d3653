package explain

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// Package waiting lets queued records survive some edits at a price. If an edit adds sum(tip) and
// the records lack that column, for example, the new sum skips them. The comparison cannot see
// whether any record waits, so these warnings begin with "if".
//
// ../../doc.go defines "backlog".

// warnOfBacklogs tells where the results of an edit depend on whether records wait. Waiting records
// are "carried" if their source gets another clock, and "skipped" if new accumulators ignore them.
// A stage Order that sorts neither live records nor a backlog gets no warning.
func warnOfBacklogs(before *blueprint.Blueprint, list decision.List) {
	for i := range list {
		t := &list[i]
		if _, sorts := blueprint.BacklogIn(before, t.From); !sorts && inspect.IsArrivalStage(before.Operator(t.From)) {
			// The operator that the stage belongs to gets the warnings.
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

// AdviseDrops adds the flag --drop-state to each warning of waiting results for a topic that has
// lost its sink. That warning is always Changes[1]. dropName returns the value of the flag for a
// step, which depends on the stored entries.
func AdviseDrops(list decision.List, dropName func(step string) string) {
	for _, t := range list {
		if f := action.Get[*action.Forward](t.Actions); f != nil && f.LosesSink {
			t.Changes[1].Reason += "; if another job continues with the same records, pass --drop-state=" +
				dropName(f.Step) + ", or both write them"
		}
	}
}
