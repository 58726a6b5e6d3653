package restore

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// revisionNote is the kind and the key of the note with the revision of a job without transactions.
// The checkpoints of such a job do not name their revision.
const revisionNote = "revision"

// keepBeforeChange keeps the last checkpoint as an automatic savepoint if the attempt begins a
// rebuild or applies an edit. It copies no state. It must follow every check that can refuse the
// attempt, so that a refused edit displaces no older savepoint.
func (a *attempt) keepBeforeChange(ctx context.Context) error {
	if a.point.Bound != nil {
		return nil
	}
	own, err := a.ownRevision()
	if err != nil {
		return err
	}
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
	if was != own && !a.Settings.ExactlyOnce() {
		a.noteRevision(ctx, own)
	}
	return nil
}

// lastRevision returns the revision of the checkpoint that the attempt follows, or "" if it
// is unknown.
func (a *attempt) lastRevision(ctx context.Context) (string, error) {
	switch last := a.repair.last; {
	case last == nil:
		return "", nil
	case last.Written != nil:
		return last.Written.Revision, nil
	}
	return a.Catalog.Notes(revisionNote).Get(ctx, revisionNote)
}

// noteRevision leaves the work to the next attempt after an error.
func (a *attempt) noteRevision(ctx context.Context, own string) {
	notes := a.Catalog.Notes(revisionNote)
	err := notes.Remove(ctx, revisionNote)
	if err == nil {
		err = notes.Create(ctx, revisionNote, own)
	}
	if err != nil {
		a.Settings.Logger.Warn("cannot note the revision in the checkpoint store, so the next edit may keep no savepoint",
			"error", err)
	}
}

// needsSavepoint reports whether the attempt makes a change that has no way back yet.
func (a *attempt) needsSavepoint(ctx context.Context, was, own string) (bool, error) {
	if a.repair.rebuilds {
		return true, nil
	}
	from, continues := a.entries.State.(stored.Checkpoint)
	if !continues || was == "" || was == own || stored.IsOutdated(from) { // keepWayBack covers a conversion
		return false, nil
	}

	u, saved, err := a.newestUpgrade(ctx)
	if err != nil || saved == nil {
		return err == nil, err
	}
	if u.From.Revision != was || !prepares(u, from, own) {
		return true, nil
	}
	return a.changedSince(ctx, saved)
}

// changedSince reports whether the job has an automatic savepoint that is newer than saved.
func (a *attempt) changedSince(ctx context.Context, saved *checkpoint.Saved) (bool, error) {
	names, err := a.Catalog.AutomaticNames(ctx)
	if err != nil || len(names) == 0 {
		return false, err
	}
	newest, _ := a.Catalog.Automatic(ctx, names[0]) // in doubt, another savepoint does no harm
	return newest == nil || newest.Checkpoint > saved.Checkpoint, nil
}

func (a *attempt) keepAutomatic(ctx context.Context, revision string) (err error) {
	m := a.repair.last
	if m.Repair.In(checkpoint.Replaying, checkpoint.Correcting) {
		a.Status.Warn("the job keeps no savepoint for this change, because a repair is under way")
		return nil
	}
	if a.beforeReplay.Name != "" { // m has the number of the abandoned replay
		m, err = a.Catalog.Read(ctx, a.beforeReplay.Name, a.beforeReplay.Digest)
		if err != nil {
			return err
		}
	}

	name, err := a.Catalog.KeepAutomatic(ctx, m, revision)
	if err == nil {
		a.Settings.Logger.Info("keeping a savepoint from before the change; weir rollback returns to it",
			"savepoint", name, "of_revision", revision)
	}
	return err
}

// isAutomatic reports whether a checkpoint is kept as an automatic savepoint, or whether
// that is unknown.
func (a *attempt) isAutomatic(ctx context.Context, ref checkpoint.Ref) bool {
	kept, err := a.Catalog.Automatic(ctx, checkpoint.AutomaticName(ref))
	return kept != nil || err != nil
}
