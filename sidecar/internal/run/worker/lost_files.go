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

// replaceLostFiles uploads the files of the last snapshots again that the checkpoint store has lost.
// Later checkpoints build on those files, and nothing else reads them before a restore.
//
// If a file cannot be uploaded from a local copy, it makes an idle job take another checkpoint.
func (dep *Deployment) replaceLostFiles(ctx context.Context) (loss storeio.Loss, _ error) {
	owners, checkpoint := dep.states.storedFiles()
	lost, err := dep.env.Catalog.Missing(ctx, slices.Collect(maps.Keys(owners)))
	if err != nil {
		return loss, err
	}

	for _, blob := range lost {
		o := owners[blob]
		path, needed := o.pathOf(blob)
		if !needed { // a later checkpoint has replaced it, so it may have been collected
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
	if len(loss.Remaining) > 0 { // the backend fs keeps no copy, but each of its snapshots is complete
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
