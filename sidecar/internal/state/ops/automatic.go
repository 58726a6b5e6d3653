package ops

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// Before a change of the pipeline or a rebuild, a job keeps its last checkpoint as an automatic
// savepoint. Most of these are never used, so the job does not copy the state into savepoint files.
// The command that first uses such a savepoint makes that copy.

// OpenSavepoint finds a savepoint by name. It first writes the files of an automatic savepoint that
// has none yet. It opens the store again to write them, so catalog may be read-only.
func OpenSavepoint(
	ctx context.Context, s settings.Settings, catalog *checkpoint.Catalog, name string,
) (*checkpoint.Saved, error) {
	saved, err := stored.FindSavepoint(ctx, catalog, name)
	job, short := path.Split(name)
	// The name is NAME, JOB/NAME, or a longer path. Only the first two forms can refer to an
	// automatic savepoint whose files are yet to be written.
	if !errors.Is(err, checkpoint.ErrNotFound) || !checkpoint.IsAutomatic(short) || strings.Count(job, "/") > 1 {
		return saved, err
	}

	if job != "" {
		s.Job = path.Clean(job)
		s.Checkpoint.Store = s.Checkpoint.Store.Of(s.Job)
	}
	failed := writeAutomatic(ctx, &s, short)
	saved, err = stored.FindSavepoint(ctx, catalog, name) // another process may have been faster
	if err != nil && failed != nil {
		return nil, failure.WrapSavepoint(name, failed)
	}
	return saved, err
}

// writeAutomatic copies the checkpoint of an automatic savepoint into files of its own. It opens
// the store for writing. It does nothing unless the job has an automatic savepoint of that name.
func writeAutomatic(ctx context.Context, s *settings.Settings, name string) error {
	catalog, err := storeio.Open(ctx, s)
	if err != nil {
		return err
	}
	defer catalog.Close()
	kept, err := catalog.Automatic(ctx, name)
	if err != nil || kept == nil {
		return err
	}

	s.Logger.Info("writing the files of an automatic savepoint for its first use", "savepoint", name, "bytes", kept.Bytes)
	if _, err := catalog.SweepSavepoints(ctx, time.Now()); err != nil {
		return fmt.Errorf("removing the files of unfinished savepoints: %w", err)
	}
	export := Export{Settings: s, From: catalog, To: catalog, CacheBytes: stored.WalkCache}
	if _, err := export.Run(ctx, name, catalog.Ref(kept.Checkpoint, kept.Run)); err != nil {
		return fmt.Errorf("copying checkpoint %d: %w", kept.Checkpoint, err)
	}
	return nil
}
