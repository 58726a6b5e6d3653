package worker

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
)

// storedFiles are the files of one snapshot, as in record.StateHandle. paths[i] is the state
// backend's name for the file that the checkpoint store has as blobs[i].
type storedFiles struct {
	checkpoint record.CheckpointID
	paths      []string
	blobs      []record.Blob
}

// replaceLostFiles checks whether the checkpoint store still has the files of the last snapshots,
// and uploads each missing one again from a local copy. Later checkpoints build on those files.
// Nothing else reads them, so a loss would otherwise show only when a restore fails.
//
// If a file cannot be replaced, it makes the job take another checkpoint even if the job is idle.
// That helps with the state backend fs: it keeps no local copies, but each of its snapshots is
// complete, and so does not need the lost file.
func (dep *Deployment) replaceLostFiles(ctx context.Context) (loss storeio.Loss, _ error) {
	owners, checkpoint := dep.states.storedFiles()
	lost, err := dep.env.Catalog.Missing(ctx, slices.Collect(maps.Keys(owners)))
	if err != nil {
		return loss, err
	}

	for _, blob := range lost {
		o := owners[blob]
		path, needed := o.pathOf(blob)
		// A newer snapshot no longer has the file, so garbage collection may have rightly deleted it.
		if !needed {
			continue
		}
		err := storeio.ErrNoCopy
		for _, local := range o.LocalCopies(path) {
			if err = dep.env.Catalog.ReplaceFrom(ctx, blob, local); err == nil {
				break
			}
		}
		loss.Note(blob.Name, err)
	}
	if len(loss.Remaining) > 0 {
		return loss, dep.endIdleness(ctx, checkpoint)
	}
	return loss, nil
}

// storedFiles maps each file of the last snapshots to the operator state that it belongs to. It
// also returns the newest checkpoint among those snapshots.
func (s *states) storedFiles() (owners map[record.Blob]*operatorState, newest record.CheckpointID) {
	s.mu.Lock()
	defer s.mu.Unlock()

	owners = map[record.Blob]*operatorState{}
	for _, o := range s.open {
		if last := o.last.Load(); last != nil {
			newest = max(newest, last.checkpoint)
			for _, blob := range last.blobs {
				owners[blob] = o
			}
		}
	}
	return owners, newest
}

// pathOf returns the path of a file in the last snapshot, if that has the file.
func (o *operatorState) pathOf(blob record.Blob) (path string, found bool) {
	last := o.last.Load()
	i := slices.Index(last.blobs, blob)
	if i < 0 {
		return "", false
	}
	return last.paths[i], true
}
