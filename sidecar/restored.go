package sidecar

import (
	"context"
	"errors"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
)

// goOnRestored goes on from the last checkpoint, which has come from the savepoint of the settings. saved is nil where the job has claimed
// and deleted that.
func (a *attempt) goOnRestored(ctx context.Context, m *checkpoint.Manifest, manifest record.Blob, saved *checkpoint.Saved) error {
	r := a.job.settings.Restore
	if r.Claim {
		a.claimed = saved
	}
	origin := *m.Savepoint
	origin.Name = r.Savepoint // the instances are told this name now
	m.Savepoint = &origin
	err := a.goOnFrom(ctx, m, manifest)
	if loss := (*StateLossError)(nil); saved != nil && errors.As(err, &loss) {
		return failure.Restored(r.Savepoint, m.Checkpoint, loss, fits(a.job.settings, storedSavepoint{saved}))
	}
	if err == nil {
		a.job.settings.Logger.Info("the savepoint was restored before; going on from the last checkpoint", "savepoint", r.Savepoint, "checkpoint", m.Checkpoint)
	}
	return err
}

// fits says whether the pipeline can go on from what is stored and give up nothing.
func fits(s *Settings, from stored) bool {
	strict := *s
	strict.Restore.DropState = nil
	list, err := transitionsFrom(&strict, from)
	return err == nil && agreed(&strict, from, list) == nil
}
