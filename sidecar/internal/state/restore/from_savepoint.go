package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// chooseBase chooses between a request, the savepoint that the settings name, and the last
// committed checkpoint m, which is nil for a new job.
func (a *attempt) chooseBase(ctx context.Context, m *checkpoint.Manifest, manifest record.Blob) error {
	if m != nil {
		if err := a.adoptSeeks([]byte(m.Plan)); err != nil {
			return err
		}
	}
	if err := a.keepBound(m); err != nil {
		return err
	}
	if requested, err := a.obeyRequests(ctx, m, manifest); requested || err != nil {
		return err
	}

	m = a.repair.last
	switch {
	case a.Settings.Restore.Savepoint != "":
		return a.savepointOrCheckpoint(ctx, m, manifest)
	case m == nil:
		return nil
	}
	return a.useCheckpoint(ctx, m, manifest)
}

// obeyRequests sets a.repair.last, and reports whether a rollback or a rebuild has chosen the base.
func (a *attempt) obeyRequests(ctx context.Context, m *checkpoint.Manifest, manifest record.Blob) (_ bool, err error) {
	if m == nil {
		return false, nil
	}
	a.beforeReplay = m.Repair.Former()
	if a.repair.last, err = a.readOrders(ctx, m); err != nil {
		return false, err
	}

	if requested, err := a.rollBack(ctx, a.repair.last, manifest); requested || err != nil {
		return requested, err
	}
	return a.rebuild(ctx, manifest, cmp.Or(m.Repair.Former(), manifest))
}

// savepointOrCheckpoint restores the savepoint that the settings name, unless that was done before.
func (a *attempt) savepointOrCheckpoint(ctx context.Context, m *checkpoint.Manifest, manifest record.Blob) error {
	r := a.Settings.Restore
	saved, err := ops.OpenSavepoint(ctx, *a.Settings, a.Catalog, r.Savepoint)
	if m != nil && m.Savepoint != nil && (r.Replay != m.Checkpoint || r.Replay == m.Savepoint.Replayed) {
		claimed := err != nil && errors.Is(err, checkpoint.ErrNotFound) && m.Savepoint.Name == r.Savepoint
		again := r.Replay != 0 && r.Replay != m.Savepoint.Replayed // a new replay, not a restart after one
		if !again && (claimed || err == nil && m.Savepoint.Digest == saved.Digest) {
			return a.useCheckpointAfterSavepoint(ctx, m, manifest, saved)
		}
	}
	if a.flagsPrecedeRollback(m) {
		a.Settings.Logger.Warn("ignoring --from-savepoint, because the job was rolled back since; "+
			"continuing from the last checkpoint",
			"savepoint", r.Savepoint, "checkpoint", m.Checkpoint)
		return a.useCheckpoint(ctx, m, manifest)
	}
	if err != nil {
		return err
	}
	if err := a.newerResults(m, saved); err != nil {
		if r.Replay == 0 && m.Savepoint != nil && m.Savepoint.Name == r.Savepoint {
			a.Settings.Logger.Warn("the savepoint was recreated after the job started from it; "+
				"continuing from the last checkpoint", "savepoint", r.Savepoint,
				"checkpoint", m.Checkpoint)
			return a.useCheckpoint(ctx, m, manifest)
		}
		return err
	}
	if m != nil {
		a.point.Base = Base{Checkpoint: m.Checkpoint, Committed: m.Created, Manifest: manifest, Cursors: m.Cursors}
	}
	return a.useSavepoint(ctx, stored.Savepoint{Saved: saved}, m)
}

// replaceLostCheckpoint restores the configured savepoint if the store lacks the last checkpoint,
// for example after a move to another store. The savepoint must have been taken from that
// checkpoint, or --replay must allow the later results to be written again. Otherwise it returns
// err, which describes the loss.
func (a *attempt) replaceLostCheckpoint(ctx context.Context, last *txsink.Witness, err error) error {
	r := a.Settings.Restore
	var lost *failure.LostCheckpointError
	if r.Savepoint == "" || a.Settings.Until != "" || !errors.As(err, &lost) { // the lost checkpoint may be a live job's
		return err
	}
	saved, missing := ops.OpenSavepoint(ctx, *a.Settings, a.Catalog, r.Savepoint)
	if missing != nil {
		return fmt.Errorf("%w; %w", err, missing)
	}
	if saved.Manifest != last.Manifest.Digest && r.Replay != last.Checkpoint {
		lost.Savepoint = r.Savepoint
		return err
	}
	if err := a.refuseDoubtfulMoves(saved, last.Manifest); err != nil {
		return err
	}
	a.Settings.Logger.Warn("the store does not have the last checkpoint; restoring the savepoint instead",
		"checkpoint", last.Checkpoint, "savepoint", r.Savepoint)
	a.point.Base = Base{Checkpoint: last.Checkpoint, Committed: saved.Taken}
	return a.useSavepoint(ctx, stored.Savepoint{Saved: saved}, nil)
}

// newerResults fails if the job has written results since the savepoint, unless --replay allows
// writing them again. m is the job's last checkpoint, or nil for a new job.
func (a *attempt) newerResults(m *checkpoint.Manifest, saved *checkpoint.Saved) error {
	r := a.Settings.Restore
	if m != nil && r.Replay == m.Checkpoint {
		return nil
	}
	if m != nil && !sameResults(m, saved.Savepoint) {
		fork := saved.Job + "/" + saved.Name
		if strings.Contains(r.Savepoint, "/") {
			fork = r.Savepoint
		}
		return failure.NewerResults(a.Settings.Job, r.Savepoint, fork, m.Checkpoint, r.Replay)
	}
	if r.Replay != 0 {
		a.Settings.Logger.Warn("--replay has no effect: the job has no results since the savepoint", "replay", r.Replay)
	}
	return nil
}

// sameResults reports whether the job has certainly written no results between a savepoint and the
// checkpoint m. With event time or tables, equal offsets do not prove that: a window can close, or a
// join can release held records, while no input arrives. In-flight records also have results
// after their offsets are committed.
func sameResults(m *checkpoint.Manifest, saved *checkpoint.Savepoint) bool {
	clocked := checkpoint.HasClocks(m.Positions) || checkpoint.HasClocks(saved.Positions)
	if (clocked || len(m.InFlight)+len(saved.InFlight) > 0) && (m.Job != saved.Job || m.Checkpoint != saved.Checkpoint) {
		return false
	}
	return samePositions(m.Positions, saved.Positions)
}

// samePositions reports whether a and b have the same offsets in the same partitions. It ignores
// the names of sources.
func samePositions(a, b []record.Position) bool {
	type place struct {
		topic     record.TopicID
		partition int32
	}
	places := func(list []record.Position) map[place][]int64 { // several sources may read a topic
		m := map[place][]int64{}
		for _, p := range list {
			at := place{p.TopicID, p.Partition}
			m[at] = append(m[at], p.Offset)
			slices.Sort(m[at])
		}
		return m
	}
	return maps.EqualFunc(places(a), places(b), slices.Equal[[]int64])
}

// useSavepoint restores the savepoint that the settings name. last is the job's last checkpoint, or nil.
func (a *attempt) useSavepoint(ctx context.Context, s stored.Savepoint, last *checkpoint.Manifest) error {
	if err := a.offerMoveFrom(ctx, s.Savepoint); err != nil {
		return err
	}

	r := a.Settings.Restore
	a.point.FromSavepoint = true
	a.point.Base.Savepoint = &checkpoint.Origin{Name: r.Savepoint, Digest: s.Digest, Replayed: r.Replay}
	if r.Claim {
		a.point.Claimed = s.Saved
	}
	return a.restoreSavepoint(ctx, s, r.Savepoint, a.widthsAfter(s.Savepoint, last))
}

// planForSavepoint fits the plan to a savepoint, and checks the output topics.
func (a *attempt) planForSavepoint(s stored.Savepoint, widths topology.Partitions) error {
	written := maps.Clone(a.partitions)
	maps.Copy(written, widths)
	if err := s.CheckGroups(a.Settings.Graph, written); err != nil {
		return err
	}

	var groups int
	if len(s.InFlight) > 0 { // the records are stored with their key groups
		groups = s.Groups
	}
	if err := a.replan(s, widths, groups); err != nil {
		return err
	}
	return a.sameOutputs(&checkpoint.Manifest{Checkpoint: s.Checkpoint, Outputs: s.Outputs})
}

// restoreSavepoint gives the attempt the state and positions of a savepoint. Checkpoint IDs
// continue from the job's last checkpoint. name is used in messages.
func (a *attempt) restoreSavepoint(
	ctx context.Context, s stored.Savepoint, name string, widths topology.Partitions,
) (err error) {
	if err := a.planForSavepoint(s, widths); err != nil {
		return err
	}
	a.point.Base.Cursors = stored.MergeCursors(a.point.Base.Cursors, s.Cursors)
	list, err := stored.Transitions(a.continuing, s)
	if err == nil {
		err = a.checkLoss(s, list)
	}
	if err != nil {
		return failure.WrapSavepoint(name, err)
	}
	a.entries, a.point.Transitions = stored.SavepointEntries(s), list
	if err := a.adoptSeeks(s.Plan); err != nil {
		return err
	}
	if err := a.adoptPositions(ctx, s.Positions); err != nil {
		return err
	}
	inFlight := s.InFlightRecords(list)
	inFlight.Moved = len(a.moves) > 0
	originals, err := inFlight.Check(ctx, a.Settings, a.plan)
	if err != nil || a.dryRun {
		return failure.WrapSavepoint(name, err)
	}
	a.Settings.Logger.Info("restoring a savepoint", "savepoint", name, "of_job", s.Job, "of_checkpoint", s.Checkpoint,
		"taken", s.Taken)
	a.keepKeyForms(list)
	a.plan.KeepLacking(list, s.Holds)
	a.collectOrphans(ctx)
	work, err := statedir.NewScratch(a.Settings)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, work.Close()) }()
	o := &takeover{attempt: a, scratch: work, from: a.entries}
	for i := range list {
		t := &list[i]
		if !topology.Restores(t, s.Holds) {
			continue
		}
		handles, err := o.operator(ctx, t)
		if err != nil {
			return failure.WrapSavepoint(name, err)
		}
		a.point.Base.States = append(a.point.Base.States, handles...)
	}
	a.point.Base.Positions = s.Positions
	if a.point.Base.InFlight, err = a.copyInFlight(ctx, s); err == nil {
		err = a.addOriginals(ctx, originals)
	}
	if err == nil {
		err = a.copyTableFiles(ctx, s)
	}
	return failure.WrapSavepoint(name, err)
}

// useCheckpointAfterSavepoint continues from the last checkpoint, which descends from the
// configured savepoint. saved is nil if the job has claimed and deleted that savepoint.
func (a *attempt) useCheckpointAfterSavepoint(
	ctx context.Context, m *checkpoint.Manifest, manifest record.Blob, saved *checkpoint.Saved,
) error {
	r := a.Settings.Restore
	if r.Claim {
		a.point.Claimed = saved
	}
	origin := *m.Savepoint
	origin.Name = r.Savepoint // the name that the instances are now configured with
	m.Savepoint = &origin
	err := a.useCheckpoint(ctx, m, manifest)
	if loss := (*failure.StateLossError)(nil); saved != nil && errors.As(err, &loss) {
		return failure.Restored(r.Savepoint, m.Checkpoint, loss, stored.Fits(a.Settings, stored.Savepoint{Saved: saved}))
	}
	if err == nil {
		a.Settings.Logger.Info("the savepoint was restored before; continuing from the last checkpoint",
			"savepoint", r.Savepoint, "checkpoint", m.Checkpoint)
	}
	return err
}
