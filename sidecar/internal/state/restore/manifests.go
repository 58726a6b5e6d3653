package restore

import (
	"context"
	"errors"
	"log/slog"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// manifestFinder searches the checkpoint store. It does not know which checkpoints are committed.
type manifestFinder struct {
	catalog *checkpoint.Catalog
	logger  *slog.Logger
}

// newest returns the newest readable checkpoint, or nil.
func (f manifestFinder) newest(ctx context.Context) (*checkpoint.Manifest, record.Blob, error) {
	return f.newestAfter(ctx, 0, func(*checkpoint.Manifest) bool { return true })
}

// newestAfter returns the newest readable checkpoint that the function fits accepts, and its
// manifest file. It considers only checkpoint IDs above after, and returns nil if there is none.
//
// It skips a damaged checkpoint. Among the older ones, it then also skips automatic savepoints,
// which are checkpoints that the job has kept from before an edit or a rebuild. Otherwise the job
// could silently fall back to very old state.
func (f manifestFinder) newestAfter(
	ctx context.Context, after record.CheckpointID, fits func(*checkpoint.Manifest) bool,
) (*checkpoint.Manifest, record.Blob, error) {
	refs, err := f.catalog.List(ctx)
	if err != nil {
		return nil, record.Blob{}, err
	}
	damaged := false
	for _, r := range refs {
		if r.Checkpoint <= after {
			break
		}
		if damaged && f.isAutomatic(ctx, r) { // it may be months old
			continue
		}
		m, err := f.catalog.Read(ctx, r.Location, "")
		var corrupt *checkpoint.CorruptError
		if errors.As(err, &corrupt) {
			f.logger.Warn("a checkpoint is damaged; trying the previous one", "location", r.Location, "error", err)
			damaged = true
			continue
		}
		if err != nil {
			return nil, record.Blob{}, err
		}
		if fits(m) {
			w, err := stored.WitnessOf(m, r.Location)
			return m, w.Manifest, err
		}
	}
	return nil, record.Blob{}, nil
}

// isAutomatic reports whether a checkpoint is kept as an automatic savepoint. It also returns true
// if the store cannot tell, to be safe.
func (f manifestFinder) isAutomatic(ctx context.Context, ref checkpoint.Ref) bool {
	kept, err := f.catalog.Automatic(ctx, checkpoint.AutomaticName(ref))
	return kept != nil || err != nil
}
