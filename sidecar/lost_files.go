package sidecar

import (
	"context"
	"errors"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/task"
)

// Files can vanish from the checkpoint store while the job runs, and a restart would then fail.
// This file finds such losses while the running job can still repair them. The journal holds the
// small state changes of all subtasks, and the tables are the stored copies of the files that
// sources read.

// watchStoredFiles checks the manifest, the journal, the in-flight records and the tables of the last
// checkpoint until ctx ends. Each worker checks the files of its own state. It returns nil.
func (a *attempt) watchStoredFiles(ctx context.Context) error {
	storeio.Audit(ctx, a.settings, a.status.WarnUntilWithdrawn, a.replaceLostFiles)
	return nil
}

// replaceLostFiles uploads the lost files of tables again. Any other lost file can be replaced only
// by a new checkpoint, but the coordinator skips checkpoints while the job is idle. If a file could
// not be replaced, replaceLostFiles therefore wakes the coordinator.
func (a *attempt) replaceLostFiles(ctx context.Context) (loss storeio.Loss, _ error) {
	last := a.coordinator.Status().Last
	if last.Checkpoint == 0 {
		return loss, nil
	}
	lost, err := a.lostFiles(ctx, last.Manifest)
	if err != nil {
		return loss, err
	}

	for _, blob := range lost {
		if file := a.tables.FileOf(blob); file != nil {
			content, err := file.Content()
			if err == nil {
				err = a.catalog.Replace(ctx, blob, content)
			}
			loss.Note(blob.Name, err)
			continue
		}
		current := a.coordinator.Status().Last.Checkpoint == last.Checkpoint
		// A missing file that the journal still uses is always a loss. Any other file counts only
		// if no newer checkpoint has been committed meanwhile, because it may then have been
		// deleted as obsolete.
		if a.checkpoints.journal.NoteLost(blob) || current {
			loss.Note(blob.Name, storeio.ErrNoCopy)
		}
	}
	if len(loss.Remaining) > 0 {
		return loss, a.coordinator.Report(ctx, task.Report{Awoke: true, Attempt: a.Number, Checkpoint: last.Checkpoint})
	}
	return loss, nil
}

// lostFiles returns the missing files of a checkpoint, except those of the subtasks' state stores,
// which the workers check. A manifest that is damaged counts as missing.
func (a *attempt) lostFiles(ctx context.Context, manifest record.Blob) ([]record.Blob, error) {
	files := checkpoint.Manifest{TableFiles: a.tables.Stored()}
	var lost []record.Blob
	switch m, err := a.catalog.Read(ctx, manifest.Name, manifest.Digest); {
	case errors.As(err, new(*checkpoint.CorruptError)):
		lost = append(lost, manifest)
	case err != nil:
		return nil, err
	default:
		files.InFlight = m.InFlight
	}

	others, err := a.catalog.Missing(ctx, append(files.Blobs(), a.checkpoints.journal.Files()...))
	return append(lost, others...), err
}
