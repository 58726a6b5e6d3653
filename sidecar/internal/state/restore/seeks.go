package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
)

// adoptSeeks adds the requests in a stored plan to Point.Seeks. It gets the plan of the last
// checkpoint, and then that of a restored savepoint.
func (a *attempt) adoptSeeks(plan []byte) error {
	saved, err := checkpoint.SeeksIn(plan)
	if err != nil {
		return err
	}

	a.precedesCopy = a.precedesCopy || a.point.Seeks.LeftTopicSince(saved)
	for _, s := range a.point.Seeks.Without(saved) {
		if s.Moves() {
			a.Status.Warn(fmt.Sprintf("the savepoint precedes --seek %s, which is not applied again; the source "+
				"continues from the offsets of the savepoint", s.Request))
		}
	}
	a.point.Seeks = slices.Concat(a.point.Seeks, seek.History(saved).Without(a.point.Seeks))
	return nil
}

// seeksIn is checkpoint.SeeksIn for the checks that precede adoptSeeks, which reports the error.
func seeksIn(plan []byte) seek.History {
	seeks, _ := checkpoint.SeeksIn(plan)
	return seeks
}

// pendingMoves returns the requests that will replace positions.
func (a *attempt) pendingMoves(applied seek.History) []seek.Request {
	pending, _ := applied.Pending(a.Settings.Restore.Seek) // applySeeks reports the error
	return slices.DeleteFunc(pending, func(r seek.Request) bool { return r.Kind == seek.Skip })
}

// staying returns the positions that none of the moves replaces.
func staying(positions []record.Position, moves []seek.Request) []record.Position {
	return slices.DeleteFunc(slices.Clone(positions), func(p record.Position) bool {
		return slices.ContainsFunc(moves, func(r seek.Request) bool { return r.Covers(p.Source, p.Topic) })
	})
}

// refuseDoubtfulMoves is for a job that restores a savepoint because the manifest lost is missing.
func (a *attempt) refuseDoubtfulMoves(saved *checkpoint.Saved, lost record.Blob) error {
	if saved.Manifest == lost.Digest {
		return nil
	}
	if moves := a.pendingMoves(seeksIn(saved.Plan)); len(moves) > 0 {
		return moves[0].Refuse("the lost checkpoints may have applied it already; restore the savepoint without this flag")
	}
	return nil
}

// applySeeks carries out the new values of --seek. It reports them only if all are accepted.
func (a *attempt) applySeeks(ctx context.Context) error {
	pending, err := a.point.Seeks.Pending(a.Settings.Restore.Seek)
	if err != nil {
		return err
	}
	if err := a.fitMoves(); err != nil {
		return err
	}
	a.logSpentSeeks()

	seeker := seek.Seeker{
		Settings: a.Settings, Reader: a.groupReader(), Sources: a.plan.Sources, Positions: a.point.Base.Positions,
	}
	results := make([]seek.Result, len(pending))
	for i, r := range pending {
		if results[i], err = seeker.Apply(ctx, r); err != nil {
			return err
		}
	}
	if len(pending) > 0 {
		if err := a.checkLayout(ctx); err != nil {
			return err
		}
	}

	a.point.Base.Positions = seeker.Positions
	a.point.Translated = seeker.Translated
	for _, result := range results {
		a.point.Seeks = append(a.point.Seeks, result.Seek)
		a.Status.Warn(result.Summary)
		for _, detail := range result.Details {
			a.Settings.Logger.Warn("partition "+detail, "seek", result.Request)
		}
	}
	return nil
}

func (a *attempt) logSpentSeeks() {
	for _, text := range a.Settings.Restore.Seek {
		if r, err := seek.Parse(text); err == nil && a.point.Seeks.Has(r.String()) {
			a.Settings.Logger.Info("--seek was applied before, and is not applied again", "seek", text,
				"to_repeat", a.point.Seeks.Option(r))
		}
	}
}

// CheckSeeks returns the error with which a coordinator would now refuse a value of --seek. It may run
// beside the job. It leaves all other errors, and the wait for a group, to the coordinator.
func CheckSeeks(ctx context.Context, s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog) error {
	if len(s.Restore.Seek) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, adviceTimeout)
	defer cancel()
	if _, err := quietResolver(s, brokers, catalog).dryAttempt(ctx); seek.IsRefusal(err) {
		return err
	}
	return nil
}
