package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
)

// A new release of Weir may write checkpoints that the earlier release cannot read. Before the
// first such checkpoint, the job makes sure that a savepoint of the old state exists. That
// savepoint is the way back.

// wayBackPrefix begins the name of the savepoint that the job takes itself, before it writes its
// first checkpoint in the newer format.
const wayBackPrefix = checkpoint.UpgradePrefix + "checkpoint-"

// preparedWithin is the greatest age at which a savepoint taken by weir upgrade is accepted as the
// way back. Using it avoids a pause: that command takes its savepoint while the job runs, whereas
// the job processes nothing while it takes its own.
const preparedWithin = 24 * time.Hour

// wayBack keeps a savepoint with which the user can return to an earlier release of Weir.
type wayBack struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
	status   *status.Tracker
	// committed is the manifest of the last committed checkpoint.
	committed record.Blob
	// beforeReplay is the manifest from before the rebuild that this checkpoint replays, or zero.
	beforeReplay record.Blob
}

// keep acts if c was written by an earlier release that cannot read the checkpoints of this one
// (stored.IsOutdated). It makes sure that a savepoint exists which that release can read, and an
// upgrade record (checkpoint.Upgrade) that names it for weir rollback. If the attempt ends midway,
// the next one reuses whichever of the two exists already.
func (w wayBack) keep(ctx context.Context, c stored.Checkpoint) error {
	if !stored.IsOutdated(c) {
		return nil
	}
	// A bounded run with event time cannot have savepoints.
	if refusal := bounded.CheckSavepoint(c.Manifest); refusal != nil {
		w.settings.Logger.Warn("converting the state of an earlier release without a savepoint", "because", refusal)
		return nil
	}
	// The state in the middle of a repair is no use as a savepoint. During the replay of a rebuild,
	// the checkpoint from before that rebuild takes its place.
	if c.Repair.In(checkpoint.Replaying, checkpoint.Correcting) && w.beforeReplay.Name == "" {
		w.settings.Logger.Warn("converting the state of an earlier release without a savepoint",
			"because", "the outputs do not match the state during a repair")
		return nil
	}

	own, err := revision.Of(w.settings)
	if err != nil {
		return err
	}
	saved, err := w.recorded(ctx, c, own)
	if err == nil && saved == nil {
		saved, err = w.record(ctx, c, own)
	}
	if err != nil {
		return fmt.Errorf("keeping a savepoint of %s for the earlier release of Weir: %w", c, err)
	}

	w.settings.Logger.Info("continuing from the state of an earlier release, which cannot read later checkpoints; "+
		"a savepoint is the way back", "savepoint", saved.Name, "of_checkpoint", saved.Checkpoint)
	if len(saved.InFlight) > 0 {
		w.settings.Logger.Warn("the savepoint has in-flight records, so releases 0.1.0 and 0.2.0 cannot read it",
			"savepoint", saved.Name)
	}
	return nil
}

// newestUpgrade returns the newest upgrade record and its savepoint. Such a record names the
// savepoint from before a change of the pipeline or the binary. Both results are nil, without an
// error, if either is missing or unreadable, or if another savepoint has taken the name.
func newestUpgrade(ctx context.Context, catalog *checkpoint.Catalog) (*checkpoint.Upgrade, *checkpoint.Saved, error) {
	u, err := catalog.FindUpgrade(ctx, func(*checkpoint.Upgrade) bool { return true })
	if errors.Is(err, checkpoint.ErrUnreadable) {
		return nil, nil, nil
	}
	if err != nil || u == nil {
		return nil, nil, err
	}

	saved, err := catalog.Savepoint(ctx, u.Savepoint)
	if errors.Is(err, checkpoint.ErrNotFound) || errors.Is(err, checkpoint.ErrVersion) ||
		errors.As(err, new(*checkpoint.CorruptError)) {
		return nil, nil, nil
	}
	if err != nil || saved.Digest != u.Digest {
		return nil, nil, err
	}
	return u, saved, nil
}

// prepares reports whether weir upgrade has recorded u for the change from c to the revision own.
// That excludes a record that the job has made itself (wayBackPrefix), and one older than
// preparedWithin. It also excludes one whose savepoint the job has restored since: that upgrade was
// rolled back, and the job has run on.
func prepares(u *checkpoint.Upgrade, c stored.Checkpoint, own string) bool {
	rolledBack := c.Savepoint != nil && c.Savepoint.Digest == u.Digest
	return !strings.HasPrefix(u.Savepoint, wayBackPrefix) && u.To.Revision == own &&
		time.Since(u.Created) < preparedWithin && !rolledBack
}

// recorded returns the savepoint of the newest recorded upgrade if that is already a way back from
// the checkpoint c, and otherwise nil. It is one if weir upgrade has recently taken it for the
// revision own, or if it was taken from the same checkpoint, as by an earlier attempt.
func (w wayBack) recorded(ctx context.Context, c stored.Checkpoint, own string) (*checkpoint.Saved, error) {
	u, saved, err := newestUpgrade(ctx, w.catalog)
	if err != nil || saved == nil {
		return nil, err
	}

	// The savepoint must be in the old format too, or the earlier release could not read it.
	prepared := prepares(u, c, own) && stored.IsOutdated(stored.Savepoint{Saved: saved})
	if prepared || saved.Manifest == w.manifest().Digest {
		return saved, nil
	}
	return nil, nil
}

// manifest returns the manifest of the last checkpoint that is no part of a rebuild's replay.
func (w wayBack) manifest() record.Blob { return cmp.Or(w.beforeReplay, w.committed) }

// record takes the savepoint of c, and records it for weir rollback. The record names no
// earlier revision, because only the earlier binary can compute that. Instances is the number of
// instances for which a rollback waits, and has the least value that a record allows.
func (w wayBack) record(ctx context.Context, c stored.Checkpoint, own string) (*checkpoint.Saved, error) {
	name := fmt.Sprintf("%s%d-%.8s", wayBackPrefix, c.Checkpoint, w.manifest().Digest)
	saved, err := w.catalog.Savepoint(ctx, name)
	if errors.Is(err, checkpoint.ErrNotFound) {
		saved, err = w.export(ctx, c, name)
	}
	if err != nil {
		return nil, err
	}

	return saved, w.catalog.RecordUpgrade(ctx, &checkpoint.Upgrade{
		Created: time.Now().UTC(), To: checkpoint.Release{Revision: own}, Savepoint: name, Digest: saved.Digest,
		Instances: 1,
	})
}

// export takes a savepoint of the given name from the stored files of w.manifest, and shows its
// progress in the status. It first removes the files of unfinished savepoints.
func (w wayBack) export(ctx context.Context, c stored.Checkpoint, name string) (*checkpoint.Saved, error) {
	w.settings.Logger.Info("taking a savepoint before the upgrade", "savepoint", name)
	if _, err := w.catalog.SweepSavepoints(ctx, time.Now()); err != nil {
		return nil, fmt.Errorf("removing the files of unfinished savepoints: %w", err)
	}

	export := ops.Export{
		Settings: w.settings, From: w.catalog, To: w.catalog, CacheBytes: stored.WalkCache,
		Progress: func(operator string, entries int64) {
			w.status.SetState(jobstatus.Recovering,
				fmt.Sprintf("taking savepoint %s before the upgrade: %d entries of %s so far", name, entries, operator))
		},
	}
	defer w.status.SetState(jobstatus.Recovering, "")
	ref := checkpoint.Ref{Checkpoint: c.Checkpoint, Run: c.Run, Location: w.manifest().Name}
	return export.Run(ctx, name, ref)
}
