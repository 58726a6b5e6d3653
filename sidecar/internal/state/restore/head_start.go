package restore

import (
	"context"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/tablefiles"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// findHeadStart returns the state that the command has computed for the rebuild r, or nil.
func (a *attempt) findHeadStart(
	ctx context.Context, request *checkpoint.Rebuild, r *checkpoint.Repair,
) (*checkpoint.Manifest, error) {
	if !request.HeadStart || a.dryRun {
		return nil, nil
	}
	m, err := a.Catalog.HeadStart(request.ID).Latest(ctx)
	if err != nil {
		return nil, err
	}

	misfit, err := a.misfit(ctx, r, m)
	if err != nil {
		return nil, err
	}
	if misfit != "" {
		a.Status.Warn("the job replays the whole history, and ignores the state from weir rebuild, because " + misfit)
		return nil, nil
	}
	a.Settings.Logger.Info("continuing from the head start of the rebuild", "repair", r.ID, "computed", m.Created)
	return m, nil
}

// misfit returns why the rebuild r cannot continue from the head start m, or "".
func (a *attempt) misfit(ctx context.Context, r *checkpoint.Repair, m *checkpoint.Manifest) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, a.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	if reason, err := a.repairJob().Misfit(ctx, r, m); reason != "" || err != nil {
		return reason, err
	}

	if source := tablefiles.FirstChanged(ctx, a.Settings.Graph.Files(), m.TableFiles); source != "" {
		return "it was computed with another file for source " + source, nil
	}
	if !slices.Equal(m.Repair.Kept, r.Kept) ||
		!slices.Equal(m.Repair.KeptSteps, r.KeptSteps) {
		return "it has left other queries to the former state", nil
	}
	if m.Groups < min(a.plan.Subtasks, a.plan.Groups) {
		return "it has fewer key groups than the job has subtasks", nil
	}
	return "", nil
}

// useHeadStart restores m in place of the job's last checkpoint, as the beginning of the rebuild r.
func (a *attempt) useHeadStart(
	ctx context.Context, r *checkpoint.Repair, m checkpoint.Manifest, manifest record.Blob,
) error {
	last := a.repair.last
	m.Checkpoint, m.Created = last.Checkpoint, last.Created
	m.Savepoint, m.Cursors = last.Savepoint, last.Cursors
	if err := a.useCheckpoint(ctx, &m, manifest); err != nil {
		return err
	}

	r.Starts, r.Doubts = m.Repair.Starts, m.Repair.Doubts
	for i, c := range r.Outputs {
		lackedInput := func(was checkpoint.Correction) bool { return was.Topic == c.Topic && was.Partial }
		r.Outputs[i].Partial = c.Partial || slices.ContainsFunc(m.Repair.Outputs, lackedInput)
	}
	a.point.Repair = r
	a.point.keepCorrections(&m)
	return nil
}

// Round is an attempt that replays beside the job, up to one of the job's checkpoints.
type Round struct {
	Request *checkpoint.Rebuild
	Number  record.Attempt
	Run     string
	// Last is the job's checkpoint.
	Last *checkpoint.Manifest
	// Local has the checkpoints of the rounds. Previous is the last of them, or nil.
	Local    *checkpoint.Catalog
	Previous *checkpoint.Manifest
	// Final makes the round end at the offsets of Last, with all results that are due there.
	Final bool
}

// ResolveRound returns the starting point of a round. It only reads from Kafka and from the job's catalog.
func ResolveRound(
	ctx context.Context, s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog, round Round,
) (*Point, error) {
	a, err := quietResolver(s, brokers, catalog).layOutDry(ctx)
	if err != nil {
		return nil, err
	}
	a.repair.last = round.Last
	plan, saved, err := a.planRebuild(ctx, round.Request)
	if err != nil {
		return nil, err
	}
	plan.Exact = plan.Exact || round.Final

	a.Catalog, a.dryRun = round.Local, false
	a.point.Number, a.point.Run = round.Number, round.Run
	if err := a.beginRound(ctx, plan, saved, round.Previous); err != nil {
		return nil, err
	}
	a.plan.ChooseFeatures(a.point.Transitions, func(topology.StateFeature) bool { return true })
	for _, step := range []func(context.Context) error{a.forwardWaiting, a.startAtGroups, a.placeCutoffs, a.placeCut} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	a.point.Layout = Layout{Partitions: a.partitions, Outputs: a.outputs, Widths: a.widths, Plan: a.plan}
	if !round.Final {
		plan.Active, err = a.repairJob().Active(ctx, plan.Cut)
	}
	return &a.point, err
}

// beginRound chooses the base of a round. Rounds have their own checkpoint numbers, and deliver nothing.
func (a *attempt) beginRound(
	ctx context.Context, plan *repair.Rebuild, saved *checkpoint.Saved, previous *checkpoint.Manifest,
) error {
	var number record.CheckpointID
	if previous != nil {
		number = previous.Checkpoint
		if misfit, err := a.misfit(ctx, plan.Repair, previous); err != nil {
			return err
		} else if misfit != "" {
			return &repair.RefusedError{Reason: "the replay must begin again, because " + misfit}
		}
	}

	if err := a.adoptSeeks([]byte(a.repair.last.Plan)); err != nil {
		return err
	}
	err := a.beginReplay(ctx, plan, record.Blob{}, saved, previous)
	a.point.Base.Checkpoint, a.point.Base.Cursors = number, nil
	return err
}
