package restore

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// Replayed returns the positions between which the job reads input for the second time, or nil.
func (at *Point) Replayed() (starts, ends []record.Position) {
	if at.Repair.In(checkpoint.Replaying) {
		return at.Repair.Starts, at.Repair.Cut
	}
	return at.rewound.starts, at.rewound.ends
}

// rewoundInput is the input that a rollback without a repair reads again.
type rewoundInput struct{ starts, ends []record.Position }

// placeReplay follows placeRepair. It stores how far a rebuild has read once that cannot be
// canceled.
func (a *attempt) placeReplay(ctx context.Context) error {
	last := a.repair.last
	if a.point.Repair.In(checkpoint.Correcting) && last.Repair.Former().Name != "" {
		return a.Catalog.RecordReplay(ctx, last)
	}

	err := a.findRewoundInput(ctx)
	if errors.Is(err, checkpoint.ErrUnreadable) || failure.IsFinal(err) { // the job can run without those files
		a.Status.Warn("if the last rollback is still replaying, it may count a redriven record twice: " + err.Error())
		return nil
	}
	return err
}

// findRewoundInput sets Point.rewound until such a rollback has caught up.
func (a *attempt) findRewoundInput(ctx context.Context) error {
	at, origin := &a.point, a.point.Base.Savepoint
	if at.Repair != nil || origin == nil || origin.Replayed == 0 {
		return nil
	}
	left, err := a.Catalog.Replay(ctx, origin.Replayed)
	if errors.Is(err, checkpoint.ErrNotFound) { // the job was rewound with flags
		return nil
	}
	if err != nil || !slices.ContainsFunc(left.Positions, a.startsBefore) {
		return err
	}

	at.rewound = rewoundInput{at.Base.Positions, left.Positions}
	if at.Base.Checkpoint == origin.Replayed {
		return nil
	}
	saved, err := stored.ExactSavepoint(ctx, a.Catalog, origin.Name, origin.Digest)
	if err != nil {
		return err
	}

	movedSince := func(s checkpoint.Seek) bool { return s.Moves() && s.Applied.After(saved.Created) }
	if !slices.ContainsFunc(at.Seeks, movedSince) {
		at.rewound.starts = saved.Positions
	}
	return nil
}

// startsBefore reports whether the attempt reads the records before a position.
func (a *attempt) startsBefore(end record.Position) bool {
	isBefore := func(p record.Position) bool {
		return p.Partition == end.Partition && p.Offset < end.Offset && p.Source == end.Source && p.TopicID == end.TopicID
	}
	return plans.SourceIndex(a.plan, end.Source) >= 0 && slices.ContainsFunc(a.point.Base.Positions, isBefore)
}
