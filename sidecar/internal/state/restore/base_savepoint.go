package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// --from-savepoint often stays in a job's command line after it has been obeyed. Restoring the
// savepoint at each start would write results twice. This file tells a new instruction from an old
// one, and refuses to go back behind committed results unless --replay allows it.
//
// --replay (Restore.Replay) allows the results since the savepoint to be written again. Its value
// must be the number of the job's last checkpoint, so that a leftover flag allows nothing later. To
// claim a savepoint (Restore.Claim) is to delete it after the first commit that follows its restore.

// savepointFlag decides what --from-savepoint means for this attempt. The flag may be left from an
// earlier start.
type savepointFlag struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
	load     *loader
	// ledger is the current ID of the ledger, or zero.
	ledger record.TopicID
}

// savepointOrCheckpoint restores the savepoint of --from-savepoint, or continues from the last
// checkpoint m if the flag is left from an earlier start. m is nil for a new job.
//
// Each checkpoint records in m.Savepoint the job's origin: the name and digest of the savepoint that
// it was restored from, and the --replay of that restore (Replayed). The first matching row decides:
//
//	the flag names                     further condition                   result
//	the origin, by its digest          --replay is absent or is Replayed   checkpoint
//	the origin's name, now deleted     --replay is absent or is Replayed   checkpoint
//	the origin's name                  --replay, or 0, is below Replayed   checkpoint, with a warning
//	a savepoint that cannot be opened                                      error
//	any savepoint                      new job, or no results since it     savepoint
//	any savepoint                      --replay is the last checkpoint     savepoint
//	the origin's name, recreated       --replay is absent                  checkpoint, with a warning
//	any savepoint                                                          error that offers --replay
func (f savepointFlag) savepointOrCheckpoint(
	ctx context.Context, m *checkpoint.Manifest, manifest record.Blob,
) (*draft, error) {
	r := f.settings.Restore
	saved, err := ops.OpenSavepoint(ctx, *f.settings, f.catalog, r.Savepoint)
	// The job was restored from some savepoint before. Check whether the flag names that one. The
	// test in parentheses skips this for a new --replay that names the last checkpoint. It changes
	// no result, because the variable again excludes every new --replay.
	if m != nil && m.Savepoint != nil && (r.Replay != m.Checkpoint || r.Replay == m.Savepoint.Replayed) {
		// A job that has claimed its savepoint deletes it, so only the name is left to compare.
		claimed := err != nil && errors.Is(err, checkpoint.ErrNotFound) && m.Savepoint.Name == r.Savepoint
		again := r.Replay != 0 && r.Replay != m.Savepoint.Replayed // a new replay, not a restart after one
		if !again && (claimed || err == nil && m.Savepoint.Digest == saved.Digest) {
			return f.useCheckpointAfterSavepoint(ctx, m, manifest, saved)
		}
	}
	if f.isLeftFromReplay(m) {
		f.settings.Logger.Warn("ignoring --from-savepoint, because it is left from an earlier replay or rollback; "+
			"continuing from the last checkpoint",
			"savepoint", r.Savepoint, "checkpoint", m.Checkpoint)
		return f.load.checkpoint(ctx, m, manifest)
	}
	if err != nil {
		return nil, err
	}
	if err := f.newerResults(m, saved); err != nil {
		// The job has started from a savepoint of this name, but the digest differs: the flag is a
		// leftover. m is not nil here, because newerResults never fails for a new job.
		if r.Replay == 0 && m.Savepoint != nil && m.Savepoint.Name == r.Savepoint {
			f.settings.Logger.Warn("the savepoint was recreated after the job started from it; "+
				"continuing from the last checkpoint", "savepoint", r.Savepoint,
				"checkpoint", m.Checkpoint)
			return f.load.checkpoint(ctx, m, manifest)
		}
		return nil, err
	}
	if m == nil {
		return f.useSavepoint(ctx, saved, Base{}, nil)
	}
	return f.useSavepoint(ctx, saved, baseAfter(m, manifest), m)
}

// isLeftFromReplay reports whether the job already had the current --from-savepoint when it last
// went back to a savepoint, and --replay is absent or older than that. The job can have gone back
// in two ways, which its origin does not tell apart. A restore with --replay=N stores the flag in
// m.Savepoint.Name, and N in m.Savepoint.Replayed. A rollback copies the flag there too, and sets
// Replayed to the checkpoint that it leaves.
func (f savepointFlag) isLeftFromReplay(m *checkpoint.Manifest) bool {
	r := f.settings.Restore
	return m != nil && m.Savepoint != nil && m.Savepoint.Name == r.Savepoint && r.Replay < m.Savepoint.Replayed
}

// replaceLostCheckpoint restores the configured savepoint if the store lacks the last checkpoint,
// for example after a switch to another store. The savepoint must have been taken from that
// checkpoint, or --replay must allow the later results to be written again. Otherwise it returns
// err, which describes the loss.
func (f savepointFlag) replaceLostCheckpoint(ctx context.Context, last *txsink.Witness, err error) (*draft, error) {
	r := f.settings.Restore
	var lost *failure.LostCheckpointError
	// A savepoint can replace only a lost checkpoint. It never does so in a run with --until,
	// because the lost checkpoint may belong to a live job, which such a run must not end.
	if r.Savepoint == "" || f.settings.Until != "" || !errors.As(err, &lost) {
		return nil, err
	}
	saved, missing := ops.OpenSavepoint(ctx, *f.settings, f.catalog, r.Savepoint)
	if missing != nil {
		return nil, fmt.Errorf("%w; %w", err, missing)
	}
	// The savepoint is of another checkpoint, and --replay does not allow results to be repeated.
	if saved.Manifest != last.Manifest.Digest && r.Replay != last.Checkpoint {
		lost.Savepoint, lost.Statements = r.Savepoint, f.statements() // err then offers the --replay that would restore it
		return nil, err
	}
	if err := f.refuseDoubtfulMoves(saved, last.Manifest); err != nil {
		return nil, err
	}
	f.settings.Logger.Warn("the store does not have the last checkpoint; restoring the savepoint instead",
		"checkpoint", last.Checkpoint, "savepoint", r.Savepoint)
	base := Base{Checkpoint: last.Checkpoint, Committed: saved.Taken}
	return f.useSavepoint(ctx, saved, base, nil)
}

// refuseDoubtfulMoves refuses a move that the lost checkpoints may have applied already. A move is
// a --seek that replaces the positions of a source, that is, any kind but skip. lost is the missing
// manifest.
func (f savepointFlag) refuseDoubtfulMoves(saved *checkpoint.Saved, lost record.Blob) error {
	if saved.Manifest == lost.Digest {
		return nil
	}
	if moves := pendingMoves(f.settings, seeksIn(saved.Plan)); len(moves) > 0 {
		return moves[0].Refuse("the lost checkpoints may have applied it already; restore the savepoint without this flag")
	}
	return nil
}

// newerResults fails if the job has written results since the savepoint, unless --replay allows
// writing them again. m is the job's last checkpoint, or nil for a new job.
func (f savepointFlag) newerResults(m *checkpoint.Manifest, saved *checkpoint.Saved) error {
	r := f.settings.Restore
	if m != nil && r.Replay == m.Checkpoint {
		return nil
	}
	if m != nil && !sameResults(m, saved.Savepoint) {
		// fork is the name under which another job finds this savepoint. The error mentions it.
		fork := saved.Job + "/" + saved.Name
		if strings.Contains(r.Savepoint, "/") {
			fork = r.Savepoint
		}
		return &failure.NewerResultsError{
			Job: f.settings.Job, Savepoint: r.Savepoint, Committed: m.Checkpoint, Replay: r.Replay, Fork: fork,
			Statements: f.statements(),
		}
	}
	if r.Replay != 0 {
		f.settings.Logger.Warn("--replay has no effect: the job has no results since the savepoint", "replay", r.Replay)
	}
	return nil
}

// statements returns the tables in which a repeated result has its effect a second time.
func (f savepointFlag) statements() (tables failure.Statements) {
	for _, sink := range f.settings.Graph.ReadingBack() {
		if table := topology.DestinationOf(sink).Table; table.RunsStatement() {
			tables = append(tables, table.Table.String())
		}
	}
	return tables
}

// sameResults reports whether the job has certainly written no results between a savepoint and the
// checkpoint m. With event time or tables, equal offsets do not prove that: a window can close, or
// a join can release held records, while no input arrives. In-flight records also have results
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

// useSavepoint adds the state of saved to base. last is the job's last checkpoint, or nil.
func (f savepointFlag) useSavepoint(
	ctx context.Context, saved *checkpoint.Saved, base Base, last *checkpoint.Manifest,
) (*draft, error) {
	r, layout := f.settings.Restore, f.load.layout
	// Refuse a savepoint that was taken against another Kafka cluster, unless the settings accept
	// that. "Move" in offerMoveFrom means that change of clusters, and not a --seek. Its error names
	// all options that the change needs.
	if err := f.load.mirrors(layout).offerMoveFrom(ctx, saved.Savepoint, f.ledger, f.load.seeks); err != nil {
		return nil, err
	}

	base.Savepoint = &checkpoint.Origin{Name: r.Savepoint, Digest: saved.Digest, Replayed: r.Replay}
	at, err := f.load.savepoint(ctx, chosenSavepoint{
		saved: saved, name: r.Savepoint, base: base, byFlag: true,
		widths: layout.widthsAfter(f.settings, saved.Savepoint, last),
	})
	if err == nil && r.Claim {
		at.Claimed = saved
	}
	return at, err
}

// useCheckpointAfterSavepoint continues from the last checkpoint, which descends from the
// configured savepoint. saved is nil if the job has claimed and deleted that savepoint.
func (f savepointFlag) useCheckpointAfterSavepoint(
	ctx context.Context, m *checkpoint.Manifest, manifest record.Blob, saved *checkpoint.Saved,
) (*draft, error) {
	r := f.settings.Restore
	origin := *m.Savepoint
	origin.Name = r.Savepoint // the name that the instances are now configured with
	m.Savepoint = &origin
	at, err := f.load.checkpoint(ctx, m, manifest)
	// The pipeline does not fit the checkpoint. The error explains that the savepoint was already
	// restored, and takes into account whether the pipeline would fit the savepoint.
	if loss := (*failure.StateLossError)(nil); saved != nil && errors.As(err, &loss) {
		fits := stored.Fits(f.settings, stored.Savepoint{Saved: saved})
		return nil, failure.Restored(r.Savepoint, m.Checkpoint, loss, fits, f.statements())
	}
	if err != nil {
		return nil, err
	}

	if r.Claim {
		at.Claimed = saved
	}
	f.settings.Logger.Info("the savepoint was restored before; continuing from the last checkpoint",
		"savepoint", r.Savepoint, "checkpoint", m.Checkpoint)
	return at, nil
}
