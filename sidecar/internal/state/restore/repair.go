package restore

import (
	"cmp"
	"context"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/state/correct"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// This file connects an attempt with package repair. It closes a repair that has ended, and gives
// an attempt that continues one its end offsets and the state of its correctors. A corrector is the
// step that compares the rows of a replay with those in one output topic; see package correct.

// newRepairJob describes an attempt that follows the checkpoint last, which may be nil. l.Plan must
// be the plan that the attempt will run, and not the provisional one of Resolver.LayOut.
func newRepairJob(
	s *settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog, l Layout, last *checkpoint.Manifest,
) *repair.Job {
	planned := *s
	planned.UseVariant(graphOf(s, l.Plan))
	return &repair.Job{
		Settings: &planned, Kafka: brokers, Last: cmp.Or(last, new(checkpoint.Manifest)),
		Outputs: l.Written(), Sources: l.Plan.Sources, SharedTables: task.SharedTables(l.Plan),
		Plan: l.Plan, Catalog: catalog,
	}
}

// repairCloser stores the outcome of a repair, and removes its request.
type repairCloser struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
	status   *status.Tracker
	// written describes the outputs at the last checkpoint. It may be nil.
	written *checkpoint.Written
}

// end removes the request for r, the repair of the last checkpoint, once the corrections have
// begun. If they are done, it also stores their outcome. It runs before the attempt writes a
// manifest, because that manifest may no longer mention r.
func (rc repairCloser) end(ctx context.Context, r *checkpoint.Repair, request *checkpoint.Rebuild) error {
	if !r.In(checkpoint.Correcting) {
		return nil
	}
	if r.Done {
		if err := rc.recordOutcome(ctx, r); err != nil {
			return err
		}
	}
	if request.Caused(r) {
		// Pins keep the files of the head start from being deleted. An error in removing them is
		// harmless, because they expire by themselves.
		_ = rc.catalog.HeadStart(r.ID).Release(ctx)
		return rc.catalog.RemoveRebuild(ctx)
	}
	return nil
}

// recordOutcome stores the finished repair r in the checkpoint store. It warns of the rows that
// a rebuild would leave too. Any other wrong rows count as damage; see damageHeir.leftBy.
func (rc repairCloser) recordOutcome(ctx context.Context, r *checkpoint.Repair) error {
	for _, c := range r.Outputs {
		rc.settings.Logger.Info("the repair of a topic has ended",
			"topic", c.Topic, "changed", c.Changed, "deleted", c.Deleted)
		if len(repair.Shortfalls(&c)) > 0 && !repair.NeedsRebuild(r, &c, rc.written) {
			rc.status.Warn(shortfallText(&c))
		}
	}
	return rc.catalog.RecordRepair(ctx, r)
}

// describeOutputs returns the state of the output topics before the attempt's first write. own is
// the attempt's revision.
func describeOutputs(ctx context.Context, job *repair.Job, own string, at *draft) (*checkpoint.Written, error) {
	written, err := job.Written(ctx, own)
	if err != nil {
		return nil, err
	}

	written.Former = at.FormerOutputs.topics()
	start := repair.Start{
		Savepoint: at.Base.Savepoint, ByFlag: at.FromSavepoint, Began: at.began, Repair: at.Repair,
		Transitions: at.Transitions,
	}
	job.MarkInherited(ctx, written, start)
	written.History = job.History(own, at.began)
	written.Appended, err = job.Appended(ctx, written.History, start, at.StartPositions())
	return written, err
}

// endAtCut makes the sources stop at the cut, which is the list of offsets at which the replay ends.
// It also restores the progress of the corrections. scope limits what a rebuild may change if some
// input is gone, and may be nil.
//
// The order matters. The first attempt of a replay notes in at.Repair.Starts where the replay
// begins. Job.Fit reads Starts to learn whether input may be missing, adapts the repair to the current
// topics, and sets the cut. skipKeptInput needs the cut, and comes last also because it changes the
// positions from which Starts is taken.
func (at *Point) endAtCut(ctx context.Context, job *repair.Job, scope *checkpoint.Scope) error {
	if at.Repair.In(checkpoint.Replaying) && at.Repair.Starts == nil {
		at.Repair.Starts = at.StartPositions()
		if err := repair.CheckStarts(scope, at.Repair.Starts); err != nil {
			return err
		}
	}
	if err := job.Fit(ctx, at.Repair, at.WrittenBefore); err != nil {
		return err
	}
	job.StopDelays(at.Repair)
	at.Ends = repair.Ends(at.Repair.Cut)
	at.skipKeptInput()
	// The correctors have stored state only if the last checkpoint belongs to the same repair.
	if was := job.Last.Repair; was != nil && was.ID == at.Repair.ID {
		at.Base.States = append(at.Base.States, correctorStates(at.Repair, job.Last)...)
	}
	job.Settings.Logger.Info("a repair is under way", "repair", at.Repair.ID, "phase", at.Repair.Phase)
	return nil
}

// skipKeptInput moves a source straight to the end of the replay if it feeds only outputs that the
// repair leaves alone. The replay then does not read that source.
func (at *Point) skipKeptInput() {
	muted := topology.MutedTargets(at.Plan, repair.DivisionOf(at.Repair))
	isNeeded := func(t topology.Target) bool { return !muted[t] }
	if len(muted) == 0 {
		return
	}

	at.Base.Positions = slices.Clone(at.Base.Positions)
	for _, positions := range [][]record.Position{at.Base.Positions, at.GroupOffsets} {
		for i, p := range positions {
			source, ends := plans.SourceIndex(at.Plan, p.Source), at.Ends[p.Source]
			if int(p.Partition) < len(ends) && !slices.ContainsFunc(at.Plan.Sources[source].Out, isNeeded) {
				positions[i].Offset, positions[i].LeaderEpoch = ends[p.Partition], -1
			}
		}
	}
}

// correctorStates returns the state that the correctors of r have in m. With the same name twice,
// renamed only selects the handles of that step.
func correctorStates(r *checkpoint.Repair, m *checkpoint.Manifest) (states []record.StateHandle) {
	for _, c := range r.Corrected() {
		name := correct.StateName(c.Topic)
		states = append(states, renamed(m.States, name, name)...)
	}
	return states
}
