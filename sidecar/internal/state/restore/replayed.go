package restore

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/topology"
)

// After a rebuild or a rollback, the job reads some input for the second time. A record that had
// failed may have been redriven, which means copied from the dead letters back into its input topic.
// It is then in that input twice, as the original and as the copy. This file finds the range that is
// read again, so that the workers can leave out the copies.

// replayRange keeps track of the input that the job reads for the second time.
type replayRange struct {
	catalog *checkpoint.Catalog
	status  *status.Tracker
	plan    *topology.Plan
	base    Base
	seeks   seek.History
	// repair is nil unless one is under way.
	repair *checkpoint.Repair
}

// rewoundInput is the input that a rollback without a repair reads again.
type rewoundInput struct{ starts, ends []record.Position }

// track stores how far a rebuild has replayed, once the rebuild can no longer be canceled. weir dlq
// reads those positions through Catalog.LastReplay. In any other attempt, track returns the input
// that the last rollback still has to read again. last is the checkpoint that the attempt follows.
func (r replayRange) track(ctx context.Context, last *checkpoint.Manifest) (rewoundInput, error) {
	// The corrections begin with this attempt, because the last checkpoint still belongs to a rebuild's
	// replay. Only such a checkpoint has Former, the manifest to which a cancellation would return.
	if r.repair.In(checkpoint.Correcting) && last.Repair.Former().Name != "" {
		return rewoundInput{}, r.catalog.RecordReplay(ctx, last)
	}

	rewound, err := r.findRewoundInput(ctx)
	// The rollback's record or its savepoint may be lost or damaged. A retry would not help, and the
	// job can run without them, so that is only a warning.
	if errors.Is(err, checkpoint.ErrUnreadable) || failure.IsFinal(err) {
		r.status.Warn("if the last rollback is still replaying, it may count a redriven record twice: " + err.Error())
		return rewound, nil
	}
	return rewound, err
}

// findRewoundInput returns the range of input that the last rollback reads for the second time. The
// range ends at the positions that the job had reached before the rollback. It begins at those of
// the savepoint, or at the restored ones if --seek has moved a source since. The result is zero
// once the job has passed the end, and during a repair, which has its own range. After an error it
// returns what it has found so far.
func (r replayRange) findRewoundInput(ctx context.Context) (rewound rewoundInput, _ error) {
	origin := r.base.Savepoint
	// origin.Replayed is the checkpoint that the job left for the savepoint. It is 0 if the restore
	// did not repeat any results.
	if r.repair != nil || origin == nil || origin.Replayed == 0 {
		return rewound, nil
	}
	left, err := r.catalog.Replay(ctx, origin.Replayed)
	// The job went back with --from-savepoint and --replay. Unlike a requested rollback, such a
	// start does not store the positions that it leaves.
	if errors.Is(err, checkpoint.ErrNotFound) {
		return rewound, nil
	}
	if err != nil || !slices.ContainsFunc(left.Positions, r.startsBefore) {
		return rewound, err
	}

	rewound = rewoundInput{r.base.Positions, left.Positions}
	// The job has no checkpoint since the rollback, so the restored positions are those of the
	// savepoint.
	if r.base.Checkpoint == origin.Replayed {
		return rewound, nil
	}
	saved, err := stored.ExactSavepoint(ctx, r.catalog, origin.Name, origin.Digest)
	if err != nil {
		return rewound, err
	}

	movedSince := func(s checkpoint.Seek) bool { return s.Moves() && s.Applied.After(saved.Created) }
	if !slices.ContainsFunc(r.seeks, movedSince) {
		rewound.starts = saved.Positions
	}
	return rewound, nil
}

// startsBefore reports whether the plan has the source of end, and its restored offset in the same
// partition of the same topic is still before end.
func (r replayRange) startsBefore(end record.Position) bool {
	isBefore := func(p record.Position) bool {
		return p.Partition == end.Partition && p.Offset < end.Offset && p.Source == end.Source && p.TopicID == end.TopicID
	}
	return plans.SourceIndex(r.plan, end.Source) >= 0 && slices.ContainsFunc(r.base.Positions, isBefore)
}
