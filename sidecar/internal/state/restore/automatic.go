package restore

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/mutablenotes"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// An edit of the pipeline may turn out to be wrong. So before an attempt applies one, or begins a
// rebuild, it keeps the last checkpoint as an automatic savepoint, to which weir rollback can
// return. It recognizes an edit by the revision, a digest of the pipeline.

// revisionNote names the note that holds the revision of a job without transactions, whose
// checkpoints do not record it. A note is addressed by a kind and a key, and this constant is both.
const revisionNote = "revision"

// automaticSavepoint keeps the checkpoint to which weir rollback returns.
type automaticSavepoint struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
	status   *status.Tracker
	// last is the checkpoint that the attempt follows, or nil.
	last *checkpoint.Manifest
	// beforeReplay is zero unless the last committed checkpoint was taken during the replay of a
	// rebuild. It is then the manifest of the checkpoint from before that rebuild.
	beforeReplay record.Blob
	// restored is nil if the attempt starts without state.
	restored stored.State
	// rebuilds is true if the attempt begins a rebuild.
	rebuilds bool
}

// keepBeforeChange keeps the last checkpoint as an automatic savepoint if the attempt begins a
// rebuild or applies an edit. It copies no state. own is the revision of the attempt.
func (a automaticSavepoint) keepBeforeChange(ctx context.Context, own string) error {
	was, err := a.lastRevision(ctx)
	if err != nil {
		return err
	}

	needed, err := a.needsSavepoint(ctx, was, own)
	if needed {
		err = a.keepAutomatic(ctx, was)
	}
	if err != nil {
		return fmt.Errorf("keeping a savepoint from before the change: %w", err)
	}
	if was != own && !a.settings.ExactlyOnce() {
		a.noteRevision(ctx, own)
	}
	return nil
}

// lastRevision returns the revision of the checkpoint that the attempt follows, or "" if it
// is unknown.
func (a automaticSavepoint) lastRevision(ctx context.Context) (string, error) {
	switch last := a.last; {
	case last == nil:
		return "", nil
	case last.Written != nil:
		return last.Written.Revision, nil
	}
	return mutablenotes.Of(a.catalog, revisionNote).Get(ctx, revisionNote)
}

// noteRevision stores own, the revision of the attempt, in the checkpoint store. It only logs an
// error, because the next attempt tries again.
func (a automaticSavepoint) noteRevision(ctx context.Context, own string) {
	if err := mutablenotes.Of(a.catalog, revisionNote).Replace(ctx, revisionNote, own); err != nil {
		a.settings.Logger.Warn("cannot note the revision in the checkpoint store, so the next edit may keep no savepoint",
			"error", err)
	}
}

// needsSavepoint reports whether the attempt makes a change for which no savepoint exists yet. was
// is the revision of the last checkpoint, and own is that of the attempt. A rebuild needs one,
// unless the state is lost. An edit needs none if weir upgrade has recently taken a savepoint for
// this very edit, and the job has not changed since.
func (a automaticSavepoint) needsSavepoint(ctx context.Context, was, own string) (bool, error) {
	if a.rebuilds {
		return a.last.Lost == nil, nil
	}
	from, continues := a.restored.(stored.Checkpoint)
	// No edit is known if the attempt does not continue from a checkpoint, or if the earlier revision
	// is unknown or the same. An outdated checkpoint, which has an earlier plan version, needs no
	// savepoint here: way_back.go keeps one before the state is converted.
	if !continues || was == "" || was == own || stored.IsOutdated(from) {
		return false, nil
	}

	u, saved, err := newestUpgrade(ctx, a.catalog)
	if err != nil || saved == nil {
		return err == nil, err
	}
	if u.From.Revision != was || !prepares(u, from, own) {
		return true, nil
	}
	return a.changedSince(ctx, saved)
}

// changedSince reports whether the job has an automatic savepoint that is newer than saved.
func (a automaticSavepoint) changedSince(ctx context.Context, saved *checkpoint.Saved) (bool, error) {
	names, err := a.catalog.AutomaticNames(ctx)
	if err != nil || len(names) == 0 {
		return false, err
	}
	newest, _ := a.catalog.Automatic(ctx, names[0]) // in doubt, another savepoint does no harm
	return newest == nil || newest.Checkpoint > saved.Checkpoint, nil
}

// keepAutomatic marks the last checkpoint, which the given revision has written, as an automatic
// savepoint. It keeps none while a repair replays or corrects, because the outputs then do not
// match the state. If the attempt abandons a replay, it keeps the checkpoint from before that
// rebuild.
func (a automaticSavepoint) keepAutomatic(ctx context.Context, revision string) (err error) {
	m := a.last
	if m.Repair.In(checkpoint.Replaying, checkpoint.Correcting) {
		a.status.Warn("the job keeps no savepoint for this change, because a repair is under way")
		return nil
	}
	// a.last has the state from before the rebuild, but the checkpoint ID of the abandoned replay.
	// The savepoint needs the manifest as it is stored.
	if a.beforeReplay.Name != "" {
		m, err = a.catalog.Read(ctx, a.beforeReplay.Name, a.beforeReplay.Digest)
		if err != nil {
			return err
		}
	}

	name, err := a.catalog.KeepAutomatic(ctx, m, revision)
	if err == nil {
		a.settings.Logger.Info("keeping a savepoint from before the change; weir rollback returns to it",
			"savepoint", name, "of_revision", revision)
	}
	return err
}
