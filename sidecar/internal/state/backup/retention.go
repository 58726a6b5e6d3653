package backup

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
)

// nameOf returns the name of the directory in which a savepoint is stored. It differs from s.Name,
// the name at its creation, if that directory was copied or renamed.
func nameOf(s *checkpoint.Saved) string { return path.Base(s.Folder) }

// unreadable reports whether err concerns one savepoint, and not the store.
func unreadable(err error) bool {
	return damaged(err) || errors.Is(err, checkpoint.ErrNotFound) || errors.Is(err, checkpoint.ErrVersion)
}

func damaged(err error) bool {
	var corrupt *checkpoint.CorruptError
	return errors.As(err, &corrupt)
}

// scheduledUpTo returns the names of the scheduled savepoints up to a time, newest first.
func (t *term) scheduledUpTo(ctx context.Context, limit time.Time) ([]string, error) {
	names, err := t.stores.target.Savepoints(ctx)
	names = slices.DeleteFunc(names, func(name string) bool {
		at, scheduled := checkpoint.ScheduledAt(name)
		return !scheduled || at.After(limit)
	})
	slices.Reverse(names)
	return names, err
}

// applyRetention deletes the older scheduled savepoints that exceed savepoints.keep or
// savepoints.max_age, unless the job was restored from them. It measures ages from the newest
// savepoint and not from the present, so a job that cannot create savepoints loses none.
func (t *term) applyRetention(ctx context.Context, newest *checkpoint.Saved) error {
	inUse, err := t.inUse(ctx)
	// No committed checkpoint is known at the moment, or the job has just replaced and deleted it.
	// Without it, the savepoints in use are unknown, so the retention is left to the next round.
	if errors.Is(err, failure.ErrNoCheckpoint) || errors.Is(err, checkpoint.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	// Names have times in whole seconds, so this lists the savepoints that are older than newest.
	names, err := t.scheduledUpTo(ctx, startOf(newest).Add(-time.Second))
	if err != nil {
		return err
	}
	// The newest savepoint is not in names, and counts as the first one that is kept.
	policy, kept := t.settings.Savepoints, 1
	for _, name := range names {
		at, _ := checkpoint.ScheduledAt(name)
		// A MaxAge of 0 means that there is no limit on the age.
		expired := kept >= policy.Keep || policy.MaxAge > 0 && startOf(newest).Sub(at) > policy.MaxAge
		saved, err := t.stores.target.Savepoint(ctx, name)
		switch {
		case err != nil && !unreadable(err):
			return err
		// Only a readable savepoint counts towards savepoints.keep.
		case !expired && err == nil:
			kept++
		// A damaged savepoint is deleted too. One in an unknown format version stays.
		case expired && !slices.Contains(inUse, name) && (err == nil || damaged(err)):
			if err := t.remove(ctx, name, saved); err != nil {
				return err
			}
		}
	}
	// Later rounds skip the retention until another savepoint is the newest.
	t.retained = nameOf(newest)
	return nil
}

// remove deletes a savepoint. saved is nil if it is damaged; the next sweep then removes its files.
func (t *term) remove(ctx context.Context, name string, saved *checkpoint.Saved) (err error) {
	if saved == nil {
		err = t.stores.target.DiscardSavepoint(ctx, name)
	} else {
		err = saved.Delete(ctx)
	}
	if err == nil {
		t.settings.Logger.Info("deleted an old scheduled savepoint", "savepoint", name)
	}
	return err
}

// inUse returns the names of the savepoint in --from-savepoint, and of the one that the job's
// checkpoints descend from. Either may have been given as NAME, JOB/NAME or a path.
func (t *term) inUse(ctx context.Context) ([]string, error) {
	ref, err := t.lastCommit()
	if err != nil {
		return nil, err
	}
	m, err := t.stores.source.Read(ctx, ref.Location, "")
	if err != nil {
		return nil, err
	}
	names := []string{path.Base(t.settings.Restore.Savepoint)}
	if m.Savepoint != nil {
		names = append(names, path.Base(m.Savepoint.Name))
	}
	return names, nil
}
