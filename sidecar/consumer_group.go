package sidecar

import (
	"context"
	"errors"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// groupHistory implements txsink.GroupHistory on the checkpoint store.
type groupHistory struct{ attempt *attempt }

// newestCheckpoints limits the manifests that Checkpointed reads.
const newestCheckpoints = 16

// Checkpointed implements txsink.GroupHistory.
func (h groupHistory) Checkpointed(ctx context.Context) ([][]record.Position, error) {
	catalog := h.attempt.job.catalog
	refs, err := catalog.List(ctx)
	if err != nil {
		return nil, err
	}
	all := [][]record.Position{h.attempt.Base.Positions}
	read := 0
	for _, ref := range refs {
		if ref.Run == h.attempt.Run { // this attempt marks its offsets
			continue
		}
		if read++; read > newestCheckpoints {
			break
		}
		m, err := catalog.Read(ctx, ref.Location, "")
		if corrupt := (*checkpoint.CorruptError)(nil); errors.As(err, &corrupt) {
			continue // damaged, or collected since the listing
		}
		if err != nil {
			return nil, err
		}
		all = append(all, m.Positions)
	}
	return all, nil
}

// NoteForeign implements txsink.GroupHistory.
func (h groupHistory) NoteForeign(ctx context.Context) error {
	return h.attempt.job.catalog.NoteForeignGroup(ctx, h.attempt.job.settings.Group)
}

// WasForeign implements txsink.GroupHistory.
func (h groupHistory) WasForeign(ctx context.Context) (bool, error) {
	return h.attempt.job.catalog.IsForeignGroup(ctx, h.attempt.job.settings.Group)
}
