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
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
)

// wayBackPrefix begins the name of the savepoint that a job keeps before it converts its plan.
const wayBackPrefix = "upgrade-checkpoint-"

// preparedWithin is the age up to which a savepoint of weir upgrade is the way back. That command
// works beside the running job, whereas the job pauses for a savepoint of its own.
const preparedWithin = 24 * time.Hour

// keepWayBack makes sure that a savepoint exists which the binary that wrote c can read, if that
// binary cannot read the checkpoints of this one. An attempt may end after any step; the next one
// continues with the savepoint and the record that it finds.
func (a *attempt) keepWayBack(ctx context.Context, c stored.Checkpoint) error {
	if !stored.IsOutdated(c) {
		return nil
	}
	if refusal := bounded.CheckSavepoint(c.Manifest); refusal != nil {
		a.Settings.Logger.Warn("converting the state of an earlier release without a savepoint", "because", refusal)
		return nil
	}
	if c.Repair.In(checkpoint.Replaying, checkpoint.Correcting) && a.beforeReplay.Name == "" {
		a.Settings.Logger.Warn("converting the state of an earlier release without a savepoint",
			"because", "the outputs do not match the state during a repair")
		return nil
	}

	own, err := revision.Of(a.Settings)
	if err != nil {
		return err
	}
	saved, err := a.recordedWayBack(ctx, c, own)
	if err == nil && saved == nil {
		saved, err = a.recordWayBack(ctx, c, own)
	}
	if err != nil {
		return fmt.Errorf("keeping a savepoint of %s for the earlier release of Weir: %w", c, err)
	}

	a.Settings.Logger.Info("continuing from the state of an earlier release, which cannot read later checkpoints; "+
		"a savepoint is the way back", "savepoint", saved.Name, "of_checkpoint", saved.Checkpoint)
	if len(saved.InFlight) > 0 {
		a.Settings.Logger.Warn("the savepoint has in-flight records, so releases 3763dbf and 049076b cannot read it",
			"savepoint", saved.Name)
	}
	return nil
}

// newestUpgrade returns the newest upgrade and its savepoint. Both are nil unless both can be read.
func (a *attempt) newestUpgrade(ctx context.Context) (*checkpoint.Upgrade, *checkpoint.Saved, error) {
	u, err := a.Catalog.FindUpgrade(ctx, func(*checkpoint.Upgrade) bool { return true })
	if errors.Is(err, checkpoint.ErrUnreadable) {
		return nil, nil, nil
	}
	if err != nil || u == nil {
		return nil, nil, err
	}

	saved, err := a.Catalog.Savepoint(ctx, u.Savepoint)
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
func prepares(u *checkpoint.Upgrade, c stored.Checkpoint, own string) bool {
	rolledBack := c.Savepoint != nil && c.Savepoint.Digest == u.Digest
	return !strings.HasPrefix(u.Savepoint, wayBackPrefix) && u.To.Revision == own &&
		time.Since(u.Created) < preparedWithin && !rolledBack
}

// recordedWayBack returns the savepoint of the newest upgrade if it can serve for c, and
// otherwise nil.
func (a *attempt) recordedWayBack(ctx context.Context, c stored.Checkpoint, own string) (*checkpoint.Saved, error) {
	u, saved, err := a.newestUpgrade(ctx)
	if err != nil || saved == nil {
		return nil, err
	}

	prepared := prepares(u, c, own) && stored.IsOutdated(stored.Savepoint{Saved: saved})
	if prepared || saved.Manifest == a.wayBack().Digest {
		return saved, nil
	}
	return nil, nil
}

// wayBack returns the manifest of the last checkpoint that is no part of a rebuild's replay.
func (a *attempt) wayBack() record.Blob { return cmp.Or(a.beforeReplay, a.point.Base.Manifest) }

// recordWayBack takes the savepoint of c, and records it for weir rollback. The record names no
// earlier revision, because only the earlier binary can compute that.
func (a *attempt) recordWayBack(ctx context.Context, c stored.Checkpoint, own string) (*checkpoint.Saved, error) {
	name := fmt.Sprintf("%s%d-%.8s", wayBackPrefix, c.Checkpoint, a.wayBack().Digest)
	saved, err := a.Catalog.Savepoint(ctx, name)
	if errors.Is(err, checkpoint.ErrNotFound) {
		saved, err = a.export(ctx, c, name)
	}
	if err != nil {
		return nil, err
	}

	return saved, a.Catalog.RecordUpgrade(ctx, &checkpoint.Upgrade{
		Created: time.Now().UTC(), To: checkpoint.Release{Revision: own}, Savepoint: name, Digest: saved.Digest,
		Instances: 1,
	})
}

func (a *attempt) export(ctx context.Context, c stored.Checkpoint, name string) (*checkpoint.Saved, error) {
	a.Settings.Logger.Info("taking a savepoint before the upgrade", "savepoint", name)
	if _, err := a.Catalog.SweepSavepoints(ctx, time.Now()); err != nil {
		return nil, fmt.Errorf("removing the files of unfinished savepoints: %w", err)
	}

	export := ops.Export{
		Settings: a.Settings, From: a.Catalog, To: a.Catalog, CacheBytes: stored.WalkCache,
		Progress: func(operator string, entries int64) {
			a.Status.SetState(jobstatus.Recovering,
				fmt.Sprintf("taking savepoint %s before the upgrade: %d entries of %s so far", name, entries, operator))
		},
	}
	defer a.Status.SetState(jobstatus.Recovering, "")
	ref := checkpoint.Ref{Checkpoint: c.Checkpoint, Run: c.Run, Location: a.wayBack().Name}
	return export.Run(ctx, name, ref)
}
