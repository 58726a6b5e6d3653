package restore

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/topics/groupstart"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/topology"
)

// seekApplier carries out the new values of --seek.
type seekApplier struct {
	settings *settings.Settings
	status   *status.Tracker
	reader   *groupstart.Reader
	// checkLayout fails if the topics have changed since the plan was made.
	checkLayout func(context.Context) error
	sources     []topology.Source
	// applied has the values of --seek that earlier attempts have carried out.
	applied seek.History
	// repair may be nil. If a source is moved, the replay may lack input, so the outputs of the repair
	// are marked Partial: a key without a result then keeps its row.
	repair *checkpoint.Repair
}

// seekResult has the positions and the history after the new values of --seek.
type seekResult struct {
	positions []record.Position
	// translated are the positions that were taken from the offsets of the job's own consumer group.
	// Without this list, the job would take those offsets for the commits of another consumer.
	translated []record.Position
	applied    seek.History
	// damage has an entry for each new value that skips or repeats records.
	damage []damage.Entry
}

// apply carries out the values of --seek that the job has not applied before. It shows them in the
// status and the log only if all are accepted.
func (s seekApplier) apply(ctx context.Context, positions []record.Position) (seekResult, error) {
	pending, err := s.applied.Pending(s.settings.Restore.Seek)
	if err != nil {
		return seekResult{}, err
	}
	if err := s.fitMoves(); err != nil {
		return seekResult{}, err
	}
	s.logSpentSeeks()

	seeker := seek.Seeker{
		Settings: s.settings, Reader: s.reader, Sources: s.sources, Positions: positions,
	}
	results := make([]seek.Result, len(pending))
	for i, r := range pending {
		if results[i], err = seeker.Apply(ctx, r); err != nil {
			return seekResult{}, err
		}
	}
	// A seek to a consumer group's offsets waits for that group to stop. A partition that was added
	// meanwhile is missing from the plan, and would later be read from its beginning.
	if len(pending) > 0 {
		if err := s.checkLayout(ctx); err != nil {
			return seekResult{}, err
		}
	}

	applied := slices.Clone(s.applied).WithLosses(s.settings, time.Now())
	var found []damage.Entry
	for i, result := range results {
		applied = append(applied, result.Seek)
		if lost := damageOfSeek(s.settings, pending[i].Source, result); lost != nil {
			found = append(found, lost...)
		} else {
			s.status.Warn(result.Summary)
		}
		for _, detail := range result.Details {
			s.settings.Logger.Warn("partition "+detail, "seek", result.Request)
		}
	}
	return seekResult{positions: seeker.Positions, translated: seeker.Translated, applied: applied, damage: found}, nil
}

// fitMoves refuses a --seek that would move a source while a repair replays it up to fixed offsets.
// A rollback that is just beginning has no such offsets yet, so the move is allowed. Its replay may
// then lack input, so fitMoves marks its outputs as Partial.
func (s seekApplier) fitMoves() error {
	r, moves := s.repair, pendingMoves(s.settings, s.applied)
	if len(moves) == 0 || !r.In(checkpoint.Pausing, checkpoint.Replaying) {
		return nil
	}
	// The offsets are fixed if the replay must end exactly where the job stopped, if it belongs to
	// a rebuild, or if an earlier attempt has already chosen its cut.
	if r.Exact || r.Rebuilding != nil || r.Cut != nil {
		return moves[0].Refuse("the job is being repaired; start it without this flag until the replay has ended")
	}

	for i := range r.Outputs {
		r.Outputs[i].Partial = true
	}
	return nil
}

// logSpentSeeks logs each value of --seek that the job has applied before, and how to repeat it.
func (s seekApplier) logSpentSeeks() {
	for _, text := range s.settings.Restore.Seek {
		if r, err := seek.Parse(text); err == nil && s.applied.Has(r.String()) {
			s.settings.Logger.Info("--seek was applied before, and is not applied again", "seek", text,
				"to_repeat", s.applied.Option(r))
		}
	}
}

// seeksIn returns the seeks in a stored plan for an early check. A later phase reports any error.
func seeksIn(plan []byte) seek.History {
	seeks, _ := checkpoint.SeeksIn(plan)
	return seeks
}

// pendingMoves returns the requests that will replace positions.
func pendingMoves(s *settings.Settings, applied seek.History) []seek.Request {
	pending, _ := applied.Pending(s.Restore.Seek) // seekApplier reports the error
	return slices.DeleteFunc(pending, func(r seek.Request) bool { return r.Kind == seek.Skip })
}

// staying returns the positions that none of the moves replaces.
func staying(positions []record.Position, moves []seek.Request) []record.Position {
	return slices.DeleteFunc(slices.Clone(positions), func(p record.Position) bool {
		return slices.ContainsFunc(moves, func(r seek.Request) bool { return r.Covers(p.Source, p.Topic) })
	})
}
