package backup

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// stores are the schedule's own clients of the stores. With the job's client, uploads would use up
// checkpoint.s3.upload_rate and delay checkpoints.
type stores struct {
	// source has the checkpoints, and target the scheduled savepoints. They may be the same.
	source, target *checkpoint.Catalog
}

// open opens the stores that are not open yet.
func (s *stores) open(ctx context.Context, set *settings.Settings) (err error) {
	if s.source == nil {
		if s.source, err = s.checkpoints(ctx, set); err != nil {
			return fmt.Errorf("checkpoint.store: %w", err)
		}
	}
	if set.Savepoints.Store == nil {
		s.target = s.source
	} else if s.target == nil {
		if s.target, err = s.catalog(ctx, set, *set.Savepoints.Store); err != nil {
			return fmt.Errorf("savepoints.store: %w", err)
		}
	}
	return nil
}

// checkpoints opens the checkpoint store. It does not create a missing directory. If the store's
// volume is not mounted, the job would otherwise find that directory, and write its checkpoints to
// the wrong disk.
func (s *stores) checkpoints(ctx context.Context, set *settings.Settings) (*checkpoint.Catalog, error) {
	if !set.Checkpoint.Store.IsDir() {
		return s.catalog(ctx, set, set.Checkpoint.Store)
	}
	store, err := checkpoint.OpenDir(set.Checkpoint.Store.Dir)
	if err != nil {
		return nil, err
	}
	return checkpoint.NewCatalog(store, set.Job)
}

// catalog opens a store for writing, and creates its directory.
func (s *stores) catalog(
	ctx context.Context, set *settings.Settings, l checkpoint.Location,
) (*checkpoint.Catalog, error) {
	ctx, cancel := context.WithTimeout(ctx, set.Timeouts.Start)
	defer cancel()
	store, err := checkpoint.Open(ctx, l, set.Logger)
	// Open can return a client for S3 together with an error.
	if bucket, ok := store.(*s3store.S3); ok && err != nil {
		bucket.Close()
	}
	if err != nil {
		return nil, err
	}
	return checkpoint.NewCatalog(store, set.Job)
}

func (s *stores) close() {
	for _, catalog := range []*checkpoint.Catalog{s.source, s.target} {
		if catalog != nil {
			catalog.Close()
		}
	}
}
