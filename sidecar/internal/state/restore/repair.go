package restore

import (
	"cmp"
	"context"
	"fmt"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/state/correct"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/task"
)

// repairing is the part of an attempt that serves a repair.
type repairing struct {
	orders repair.Orders
	// last is the checkpoint that the attempt follows, or nil.
	last *checkpoint.Manifest
	// rebuilds is true if the attempt begins a rebuild. scope is that of its plan.
	rebuilds bool
	scope    *checkpoint.Scope
}

// repairJob describes the attempt, whose plan must be final.
func (a *attempt) repairJob() *repair.Job {
	layout := Layout{Outputs: a.outputs, Widths: a.widths}
	s := *a.Settings
	s.Graph = a.graph()
	return &repair.Job{
		Settings: &s, Kafka: a.Kafka, Last: cmp.Or(a.repair.last, new(checkpoint.Manifest)),
		Outputs: layout.Written(), Sources: a.plan.Sources, SharedTables: task.SharedTables(a.plan),
		Plan: a.plan, Catalog: a.Catalog,
	}
}

// continueRepair takes the repair from the restored checkpoint m.
func (a *attempt) continueRepair(m *checkpoint.Manifest) error {
	next := a.repair.orders.Next(m.Repair)
	if why := repair.Unsupported(a.Settings); why != "" && next.In(checkpoint.Replaying, checkpoint.Correcting) {
		return &repair.RefusedError{Reason: fmt.Sprintf(
			"the repair of the outputs cannot continue, because %s; undo that change until the repair has ended", why)}
	}
	a.point.Repair = next
	return nil
}

// placeRepair sets Point.WrittenBefore, and completes Point.Repair.
func (a *attempt) placeRepair(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, a.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()

	if err := a.endRepair(ctx, a.repairJob().Last.Repair); err != nil || !a.Settings.ExactlyOnce() {
		a.point.Repair = nil
		return err
	}
	return a.placeCut(ctx)
}

// placeCut is the part of placeRepair that writes nothing.
func (a *attempt) placeCut(ctx context.Context) error {
	job, at := a.repairJob(), &a.point
	own, err := a.ownRevision()
	if err != nil {
		return err
	}
	at.WrittenBefore, err = job.Written(ctx, own)
	if err != nil {
		return err
	}
	at.WrittenBefore.Former = at.FormerOutputs.topics()
	for i := range at.Transitions {
		if len(at.Transitions[i].Losses()) > 0 && at.WrittenBefore.HasEnds() {
			at.WrittenBefore.Inherited = true
		}
	}
	if at.Repair == nil {
		return nil
	}

	if at.Repair.In(checkpoint.Replaying) && at.Repair.Starts == nil {
		at.Repair.Starts = at.StartPositions()
		if err := repair.CheckStarts(a.repair.scope, at.Repair.Starts); err != nil {
			return err
		}
	}
	if err := job.Fit(ctx, at.Repair, at.WrittenBefore); err != nil {
		return err
	}
	at.Ends = repair.Ends(at.Repair.Cut)
	a.skipKeptInput()
	if was := job.Last.Repair; was != nil && was.ID == at.Repair.ID {
		at.keepCorrections(job.Last)
	}
	a.Settings.Logger.Info("a repair is under way", "repair", at.Repair.ID, "phase", at.Repair.Phase)
	return nil
}

// keepCorrections adds the state that the correctors have in m.
func (at *Point) keepCorrections(m *checkpoint.Manifest) {
	for _, c := range at.Repair.Corrected() {
		name := correct.StateName(c.Topic)
		at.Base.States = append(at.Base.States, renamed(m.States, name, name)...)
	}
}

// endRepair acts on the repair r of the last checkpoint, before any manifest can lack it.
func (a *attempt) endRepair(ctx context.Context, r *checkpoint.Repair) error {
	if !r.In(checkpoint.Correcting) {
		return nil
	}
	if r.Done {
		if err := a.recordOutcome(ctx, r); err != nil {
			return err
		}
	}
	if a.repair.orders.Request.Caused(r) {
		_ = a.Catalog.HeadStart(r.ID).Release(ctx) // its pins also expire
		return a.Catalog.RemoveRebuild(ctx)
	}
	return nil
}

func (a *attempt) recordOutcome(ctx context.Context, r *checkpoint.Repair) error {
	for _, c := range r.Outputs {
		a.Settings.Logger.Info("the repair of a topic has ended",
			"topic", c.Topic, "changed", c.Changed, "deleted", c.Deleted)
		for _, reason := range repair.Shortfalls(&c) {
			a.Status.Warn(fmt.Sprintf("topic %s may still have wrong rows: %s", c.Topic, reason))
		}
	}
	return a.Catalog.RecordRepair(ctx, r)
}

// correctAfterRollback begins the repair of a rollback from the checkpoint m.
func (a *attempt) correctAfterRollback(ctx context.Context, m *checkpoint.Manifest, to *checkpoint.Saved) error {
	r := &checkpoint.Repair{
		ID: checkpoint.RollbackID(m.Checkpoint), Phase: checkpoint.Replaying,
		Outputs: a.repairJob().Corrections(to.Savepoint),
	}
	switch {
	case len(r.Corrected()) > 0:
		a.point.Repair = r
	case len(r.Outputs) > 0 && !a.dryRun:
		return a.recordOutcome(ctx, r)
	}
	return nil
}

// fitMoves refuses a --seek that would move a source beyond or before the cut. A rollback that is just
// beginning has no cut yet, but may then lack input.
func (a *attempt) fitMoves() error {
	r, moves := a.point.Repair, a.pendingMoves(a.point.Seeks)
	if len(moves) == 0 || !r.In(checkpoint.Pausing, checkpoint.Replaying) {
		return nil
	}
	if r.Exact || r.Rebuilding != nil || r.Cut != nil {
		return moves[0].Refuse("the job is being repaired; start it without this flag until the replay has ended")
	}

	for i := range r.Outputs {
		r.Outputs[i].Partial = true
	}
	return nil
}
