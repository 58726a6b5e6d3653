package checkpoint

import (
	"context"
	"errors"
	"time"
)

// A scheduled savepoint is one that the job takes by itself, at the interval savepoints.every. The
// setting savepoints.store can put these savepoints into a second store, which has no checkpoints.

// scheduledLayout is the form of the names of scheduled savepoints. They sort by time.
const scheduledLayout = "scheduled-20060102T150405Z"

// ScheduledName returns the name of the scheduled savepoint that starts at t.
func ScheduledName(t time.Time) string { return t.UTC().Format(scheduledLayout) }

// ScheduledAt returns the time in the name of a scheduled savepoint. It reports false for any other
// name. The name is all that distinguishes a scheduled savepoint.
func ScheduledAt(name string) (time.Time, bool) {
	t, err := time.Parse(scheduledLayout, name)
	return t, err == nil && ScheduledName(t) == name
}

// IsScheduled reports whether name has the form that is reserved for scheduled savepoints.
func IsScheduled(name string) bool {
	_, ok := ScheduledAt(name)
	return ok
}

// FindScheduledIn makes Savepoint, Savepoints and DiscardSavepoint cover the scheduled savepoints in
// a second store. It must precede any other use of c. That store need not be available yet.
func (c *Catalog) FindScheduledIn(l Location) error {
	var store Store = &Dir{root: l.Dir, disk: system{}}
	if !l.IsDir() {
		var err error
		if store, err = OpenToChange(l); err != nil {
			return err
		}
	}
	c.second = store
	return nil
}

// secondCatalog returns the job's part of the second store, which c must have.
func (c *Catalog) secondCatalog() *Catalog { return &Catalog{store: c.second, job: c.job} }

// SweepScheduled removes the files of scheduled savepoints that a dead process left partly written
// or partly deleted. It also removes expired pins and abandoned uploads, because the collection of
// checkpoints, which otherwise does that, never runs in a second store.
func (c *Catalog) SweepScheduled(ctx context.Context, now time.Time) error {
	if _, err := c.sweepSavepoints(ctx, now, IsScheduled); err != nil {
		return err
	}
	names, err := c.store.List(ctx, c.job+"/"+pinFolder)
	if err != nil {
		return err
	}
	err = (&collection{catalog: c, pins: c.pinsAmong(names, now)}).removePins(ctx)
	if c.sweeps(now) { // true only at long intervals, because listing may cost money
		err = errors.Join(err, c.store.Sweep(ctx, c.savepointsFolder(), now.Add(-abandoned)))
	}
	return err
}
