package sidecar

import (
	"context"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/sidecar/assign"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
)

// assignSubtasks selects the workers of the attempt, distributes the subtasks among them, and
// registers the attempt.
func (a *attempt) assignSubtasks(ctx context.Context) (err error) {
	a.membership.SetCheckpoint(a.Base.Manifest.Name, a.preloadableSize())
	if a.team, err = a.membership.SelectWorkers(ctx); err != nil {
		return err
	}
	a.team.Attempt, a.team.Brokers = a.Number, a.writtenTo()
	in := assign.Input{
		Subtasks: a.Plan.Subtasks, Before: a.status.Assignment(), Brokers: a.team.Brokers, Holdings: a.team.Holdings,
	}
	for _, m := range a.team.Members {
		in.Members = append(in.Members, m.ID)
	}
	members := in.Members
	// The coordinator is the first member. If it is excluded, it still coordinates, but gets no
	// subtasks.
	if a.team.CoordinatorExcluded {
		in.Members = members[1:]
	}
	given := assign.Assign(in)
	for i := range a.team.Members {
		a.team.Members[i].Subtasks = given[a.team.Members[i].ID]
	}
	a.status.SetAssignment(a.team.Members, a.Plan.Subtasks)
	return a.membership.Register(ctx, raftcoord.NewAttempt{
		Attempt: a.Number, Leader: a.settings.Instance, Members: members,
	},
		raftcoord.Restored{Attempt: a.Number, Checkpoint: a.Base.Checkpoint})
}

// preloadableSize returns the size of the restored state files, which other instances may preload.
// It returns 0 if the attempt restores a savepoint.
func (a *attempt) preloadableSize() int64 {
	if a.FromSavepoint {
		return 0
	}
	return worker.StateBytes(a.Base.States)
}

// writtenTo returns, for each subtask, the brokers that lead its output partitions according to the
// metadata. The ledger is excluded: only the coordinator writes to it, after the subtasks have
// finished their writes.
func (a *attempt) writtenTo() [][]string {
	brokers := make([][]string, a.Plan.Subtasks)
	for _, o := range a.Plan.Outputs {
		for partition, subtask := range o.Owner {
			addr, _, err := a.kafka.Leader(o.Topic, int32(partition)) //nolint:gosec // the number of partitions fits
			// Skip a partition without a leader instead of waiting for one.
			if err == nil {
				brokers[subtask] = append(brokers[subtask], addr)
			}
		}
	}
	return brokers
}

// awaitStop drains the attempt for a shutdown or a rebalance. It returns when done is closed.
func (a *attempt) awaitStop(done <-chan struct{}) {
	for {
		reason, changed := a.membership.NeedsRebalance(a.team)
		// The pause before a rebuild (attempt.handsOver) is not interrupted for a rebalance.
		if reason != "" && !a.handsOver {
			a.settings.Logger.Info("taking a checkpoint to rebalance the subtasks", "attempt", a.Number, "because", reason)
			a.status.NoteDrain(a.Number, "rebalance, because "+reason)
			a.drain()
			changed = nil // the attempt is draining, so further changes of the members do not matter
		}
		select {
		case <-a.shutdown:
			a.status.SetState(jobstatus.Draining, "")
			a.drain()
			return
		case <-changed:
		case <-done:
			return
		}
	}
}
