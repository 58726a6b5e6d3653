package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
)

const (
	// cacheBytes is the size of the state cache with which ops.Export copies a checkpoint into a
	// savepoint. Package config reserves twice as much for it.
	cacheBytes = 16 << 20
	// commitPoll is the time between two checks for a newly committed checkpoint.
	commitPoll = 250 * time.Millisecond
	// checkpointTries is the number of such checks for a usable checkpoint before a round fails.
	checkpointTries = 40
	// overduePause is the time to the next round while a savepoint is overdue. That is so if the job
	// has not committed since the last savepoint, or if writing it took longer than the interval.
	overduePause = 10 * time.Second
)

// term runs the savepoint schedule for one period in which this instance is the coordinator, like a
// term of office. Any goroutine may use the field progress. One goroutine owns the other fields.
type term struct {
	settings   *settings.Settings
	lastCommit func() (checkpoint.Ref, error)
	stores     stores
	progress   progress
	// retained names the newest savepoint for which the retention was applied.
	retained string
}

func newTerm(s *settings.Settings, lastCommit func() (checkpoint.Ref, error)) *term {
	return &term{settings: s, lastCommit: lastCommit, progress: progress{current: time.Now()}}
}

func (t *term) close() { t.stores.close() }

// round does what is due, and returns the time of the next savepoint.
func (t *term) round(ctx context.Context) (next time.Time, err error) {
	if err := t.stores.open(ctx, t.settings); err != nil {
		return next, err
	}
	// The sweep comes first because it frees space. Its failure must not prevent a backup.
	swept := t.stores.target.SweepScheduled(ctx, time.Now())
	if swept != nil {
		swept = fmt.Errorf("remove unfinished savepoints: %w", swept)
	}
	next, err = t.advance(ctx)
	if err == nil {
		err = swept
	}
	return next, err
}

// advance creates a savepoint if one is due, and applies the retention.
func (t *term) advance(ctx context.Context) (next time.Time, err error) {
	newest, err := t.newest(ctx)
	if err != nil {
		return next, err
	}
	if _, err := t.lastCommit(); errors.Is(err, failure.ErrNoCheckpoint) {
		t.awaitCommit(ctx)
		return time.Now(), nil // the store may have changed meanwhile
	}
	every := t.settings.Savepoints.Every
	if newest == nil || !time.Now().Before(startOf(newest).Add(every)) {
		if newest, err = t.create(ctx, newest); err != nil {
			return next, err
		}
	}
	next = startOf(newest).Add(every)
	if !next.After(time.Now()) {
		next = time.Now().Add(min(every, overduePause))
	}
	if nameOf(newest) != t.retained {
		if err := t.applyRetention(ctx, newest); err != nil {
			return next, fmt.Errorf("delete old savepoints: %w", err)
		}
	}
	return next, nil
}

// awaitCommit returns when the job has a committed checkpoint, or when ctx ends.
func (t *term) awaitCommit(ctx context.Context) {
	for sleep.For(ctx, commitPoll) == nil {
		if _, err := t.lastCommit(); !errors.Is(err, failure.ErrNoCheckpoint) {
			return
		}
	}
}

// startOf returns the time in the name of a scheduled savepoint.
func startOf(s *checkpoint.Saved) time.Time {
	at, _ := checkpoint.ScheduledAt(nameOf(s))
	return at
}

// newest returns the newest scheduled savepoint that can be read, or nil. It ignores one that is
// more than an interval in the future: a wrong clock must not suspend the backups.
func (t *term) newest(ctx context.Context) (*checkpoint.Saved, error) {
	names, err := t.scheduledUpTo(ctx, time.Now().Add(t.settings.Savepoints.Every))
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		saved, err := t.stores.target.Savepoint(ctx, name)
		if err == nil {
			t.progress.setNewest(name, startOf(saved))
			return saved, nil
		}
		if !unreadable(err) {
			return nil, err
		}
	}
	t.progress.setNone()
	return nil, nil
}

// create saves the last committed checkpoint, and returns the savepoint that is the newest then. It
// tries later checkpoints if one is deleted before it is pinned.
func (t *term) create(ctx context.Context, newest *checkpoint.Saved) (*checkpoint.Saved, error) {
	var failed checkpoint.Ref
	var cause error
	for range checkpointTries {
		ref, err := t.lastCommit()
		if err != nil {
			return nil, err
		}
		if ref != failed {
			saved, err := t.save(ctx, ref, newest)
			if !errors.Is(err, checkpoint.ErrNotFound) {
				return saved, err
			}
			failed, cause = ref, err
		}
		if err := sleep.For(ctx, commitPoll); err != nil {
			return nil, err
		}
	}
	return nil, cause
}

// save makes a savepoint of one checkpoint, unless newest has that checkpoint or a later one.
func (t *term) save(ctx context.Context, ref checkpoint.Ref, newest *checkpoint.Saved) (*checkpoint.Saved, error) {
	began := time.Now()
	m, err := t.stores.source.Read(ctx, ref.Location, "")
	switch {
	case err != nil:
		return nil, err
	// The job has committed nothing since the newest savepoint, which is therefore still up to
	// date. The number of the checkpoint alone does not prove that. The numbers begin again if the
	// job is started from scratch, while its old savepoints may still be in the store.
	case newest != nil && m.Checkpoint <= newest.Checkpoint && !m.Created.After(newest.Taken):
		t.progress.setNewest(nameOf(newest), began)
		return newest, nil
	}
	if err := checkSpace(t.settings.State.Dir, m); err != nil {
		return nil, err
	}
	name := checkpoint.ScheduledName(began)
	t.progress.setCreating(name)
	defer t.progress.setCreating("")
	saved, err := ops.Export{
		Settings: t.settings, From: t.stores.source, To: t.stores.target, CacheBytes: cacheBytes,
	}.Run(ctx, name, ref)
	if errors.Is(err, checkpoint.ErrExists) { // another coordinator was faster
		saved, err = t.stores.target.Savepoint(ctx, name)
	} else if err == nil {
		_, bytes := saved.Size()
		t.settings.Logger.Info("created a scheduled savepoint", "savepoint", name, "checkpoint", saved.Checkpoint,
			"bytes", bytes,
			"took", time.Since(began).Round(time.Millisecond))
	}
	if err != nil {
		return nil, fmt.Errorf("create savepoint %s: %w", name, err)
	}
	t.progress.setNewest(name, began)
	return saved, nil
}
