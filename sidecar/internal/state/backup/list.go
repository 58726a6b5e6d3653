package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
)

// List returns the savepoints of a job for the HTTP API, newest first.
func List(ctx context.Context, catalog *checkpoint.Catalog) ([]admin.Savepoint, error) {
	names, err := catalog.Savepoints(ctx)
	if err != nil {
		return nil, err
	}
	list, err := listAutomatic(ctx, catalog, names)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		entry := admin.Savepoint{Name: name, Scheduled: checkpoint.IsScheduled(name), Automatic: checkpoint.IsAutomatic(name)}
		switch saved, err := catalog.Savepoint(ctx, name); {
		case err == nil:
			entry.Checkpoint, entry.Created = int64(saved.Checkpoint), saved.Created
			_, entry.Bytes = saved.Size()
		case errors.Is(err, checkpoint.ErrNotFound): // deleted since the listing
			continue
		case unreadable(err), errors.Is(err, checkpoint.ErrName):
			entry.Damaged = err.Error()
		default:
			return nil, err
		}
		list = append(list, entry)
	}
	slices.SortStableFunc(list, func(a, b admin.Savepoint) int {
		return cmp.Compare(b.Created.UnixMilli(), a.Created.UnixMilli())
	})
	return list, nil
}

// listAutomatic returns the automatic savepoints that have no files yet. written names the
// savepoints that have files, which List describes itself.
func listAutomatic(ctx context.Context, c *checkpoint.Catalog, written []string) (list []admin.Savepoint, _ error) {
	names, err := c.AutomaticNames(ctx)
	names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(written, name) })
	for _, name := range names {
		switch kept, err := c.Automatic(ctx, name); {
		case errors.Is(err, checkpoint.ErrUnreadable):
			list = append(list, admin.Savepoint{Name: name, Automatic: true, Damaged: err.Error()})
		case err != nil:
			return nil, err
		case kept != nil:
			list = append(list, admin.Savepoint{
				Name: name, Automatic: true, Checkpoint: int64(kept.Checkpoint), Created: kept.Taken, Bytes: kept.Bytes,
			})
		}
	}
	return list, err
}
