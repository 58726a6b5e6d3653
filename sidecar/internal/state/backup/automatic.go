package backup

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
)

// A job keeps its newest minAutomatic automatic savepoints. It keeps further ones for
// automaticPeriod, while all together stay within maxAutomatic and automaticBytes. automaticBytes
// is half of the 10 GB that a checkpoint store in Kafka is designed to hold.
const (
	minAutomatic, maxAutomatic = 3, 50
	automaticPeriod            = 7 * 24 * time.Hour
	automaticBytes             = 5_000_000_000
)

// PruneAutomatic deletes the oldest automatic savepoints, except those from which a requested
// rollback or rebuild is to start. origin names the savepoint from which the job's last committed
// checkpoint descends, and may be nil. It shows whether a requested rollback has already been
// carried out, and so no longer needs its savepoint.
func PruneAutomatic(ctx context.Context, c *checkpoint.Catalog, origin *checkpoint.Origin, log *slog.Logger) error {
	names, err := c.AutomaticNames(ctx)
	if err != nil || len(names) <= minAutomatic {
		return err
	}
	old, err := surplus(ctx, c, names)
	if err != nil {
		return err
	}
	needed, err := requested(ctx, c, origin)
	if err != nil {
		return err
	}

	for _, name := range old {
		if slices.Contains(needed, name) {
			continue
		}
		if err := c.RemoveAutomatic(ctx, name); err != nil {
			return err
		}
		log.Info("deleted an old automatic savepoint", "savepoint", name)
	}
	return nil
}

// surplus returns the automatic savepoints that are beyond the limits. names has the newest first.
//
// The age of a savepoint counts from the time of the next newer one. Its own time is that of its
// checkpoint. If a job was stopped for a month and then edited, that time would make a new
// savepoint look a month old.
func surplus(ctx context.Context, c *checkpoint.Catalog, names []string) (old []string, _ error) {
	var bytes int64
	superseded := time.Now()
	for i, name := range names {
		saved, err := c.Automatic(ctx, name)
		if err != nil && !errors.Is(err, checkpoint.ErrUnreadable) {
			return nil, err
		}
		recent := saved != nil && time.Since(superseded) < automaticPeriod
		if saved != nil {
			bytes += saved.Bytes
			superseded = saved.Taken
		}

		// The newest minAutomatic always stay. Any other one goes if it is old or unreadable, or
		// exceeds the limit on the number or on the total size.
		if i >= minAutomatic && (!recent || i >= maxAutomatic || bytes > automaticBytes) {
			old = append(old, name)
		}
	}
	return old, nil
}

// requested returns the savepoints from which a pending rollback or rebuild is to start. It ignores
// a damaged request, because no coordinator would carry that out.
func requested(ctx context.Context, c *checkpoint.Catalog, origin *checkpoint.Origin) (names []string, _ error) {
	rollback, err := c.Rollback(ctx)
	if err != nil && !errors.Is(err, checkpoint.ErrUnreadable) {
		return nil, err
	}
	if rollback != nil && rollback.Pending(&checkpoint.Manifest{Savepoint: origin}, time.Now()) {
		names = append(names, rollback.Savepoint)
	}

	rebuild, err := c.Rebuild(ctx)
	if err != nil && !errors.Is(err, checkpoint.ErrUnreadable) {
		return nil, err
	}
	if rebuild.Pending(time.Now()) {
		names = append(names, rebuild.Savepoint)
	}
	return names, nil
}
