package restore

import (
	"cmp"
	"context"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
)

// rollBack restores the savepoint of a rollback request. It returns nil if no request applies to
// the last checkpoint m.
func rollBack(ctx context.Context, load *loader, m *checkpoint.Manifest, manifest record.Blob) (*draft, error) {
	s := load.settings
	saved, err := stored.RollbackSavepoint(ctx, s, load.catalog, m)
	if err != nil || saved == nil {
		return nil, err
	}
	s.Logger.Warn("rolling back on request; the results since the savepoint are written again",
		"savepoint", saved.Name, "of_checkpoint", saved.Checkpoint, "last_checkpoint", m.Checkpoint)
	if !load.isDryRun() {
		if err := load.catalog.RecordReplay(ctx, m); err != nil {
			return nil, err
		}
	}

	base := baseAfter(m, manifest)
	// An instance may still have --from-savepoint from an earlier restore. The origin keeps that name,
	// so that neither the workers nor later attempts take the flag for a new instruction.
	name := cmp.Or(s.Restore.Savepoint, saved.Name)
	base.Savepoint = &checkpoint.Origin{Name: name, Digest: saved.Digest, Replayed: m.Checkpoint}
	widths := outputs.Widths(s.Graph, m, load.layout.Outputs)
	at, err := load.savepoint(ctx, chosenSavepoint{saved: saved, name: saved.Name, base: base, widths: widths})
	if err != nil {
		return nil, err
	}

	r := &checkpoint.Repair{
		ID: checkpoint.RollbackID(m.Checkpoint), Phase: checkpoint.Replaying,
		Outputs: newRepairJob(s, load.kafka, load.catalog, at.Layout, m).Corrections(saved.Savepoint),
	}
	switch {
	case len(r.Corrected()) > 0:
		at.Repair = r
	case len(r.Outputs) > 0 && !load.isDryRun():
		err = repairCloser{catalog: load.catalog, status: load.status, logger: s.Logger}.recordOutcome(ctx, r)
	}
	return at, err
}
