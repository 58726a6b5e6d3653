package restore

import (
	"cmp"
	"context"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
)

// rollBack restores the savepoint of a rollback request, and reports whether a request applies. m is
// the last committed checkpoint. A valid --replay has priority, and spends the request.
func (a *attempt) rollBack(ctx context.Context, m *checkpoint.Manifest, manifest record.Blob) (bool, error) {
	if a.Settings.Restore.Replay == m.Checkpoint {
		return false, nil
	}
	saved, err := stored.RollbackSavepoint(ctx, a.Settings, a.Catalog, m)
	if err != nil || saved == nil {
		return false, err
	}
	a.Settings.Logger.Warn("rolling back on request; the results since the savepoint are written again",
		"savepoint", saved.Name,
		"of_checkpoint", saved.Checkpoint, "last_checkpoint", m.Checkpoint)
	if !a.dryRun {
		if err := a.Catalog.RecordReplay(ctx, m); err != nil {
			return true, err
		}
	}
	a.point.Base = Base{Checkpoint: m.Checkpoint, Committed: m.Created, Manifest: manifest, Cursors: m.Cursors}
	// An instance may still have --from-savepoint from an earlier restore. The origin keeps that name,
	// so that neither the workers nor later attempts take the flag for a new instruction.
	name := cmp.Or(a.Settings.Restore.Savepoint, saved.Name)
	a.point.Base.Savepoint = &checkpoint.Origin{Name: name, Digest: saved.Digest, Replayed: m.Checkpoint}
	widths := outputs.Widths(a.Settings.Graph, m, a.outputs)
	if err := a.restoreSavepoint(ctx, stored.Savepoint{Saved: saved}, saved.Name, widths); err != nil {
		return true, err
	}
	return true, a.correctAfterRollback(ctx, m, saved)
}

// flagsPrecedeRollback reports whether the job was rewound after it had followed --from-savepoint.
func (a *attempt) flagsPrecedeRollback(m *checkpoint.Manifest) bool {
	r := a.Settings.Restore
	return m != nil && m.Savepoint != nil && m.Savepoint.Name == r.Savepoint && r.Replay < m.Savepoint.Replayed
}
