package backup

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
)

// keepAutomatic is the number of automatic savepoints that a job keeps.
const keepAutomatic = 3

// PruneAutomatic deletes the oldest automatic savepoints, except those that a request needs. origin
// is that of the job's last committed checkpoint.
func PruneAutomatic(ctx context.Context, c *checkpoint.Catalog, origin *checkpoint.Origin, log *slog.Logger) error {
	names, err := c.AutomaticNames(ctx)
	if err != nil || len(names) <= keepAutomatic {
		return err
	}
	needed, err := requested(ctx, c, origin)
	if err != nil {
		return err
	}

	for _, name := range names[keepAutomatic:] {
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

// requested returns the savepoints of the pending requests. No coordinator obeys a damaged request.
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
