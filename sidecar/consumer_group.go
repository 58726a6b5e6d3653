package sidecar

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
)

// The job publishes its offsets in a consumer group, but must stop if another application uses that
// group. To tell its own offsets from foreign ones, package txsink needs the positions of recent
// checkpoints, and a place to remember that the group is foreign. This file provides both from the
// checkpoint store.

// groupHistory implements txsink.GroupHistory on the checkpoint store.
type groupHistory struct {
	catalog *checkpoint.Catalog
	group   string
	// start is where the attempt starts. It is zero until recovery has succeeded.
	start *restore.Point
}

// newestCheckpoints limits the manifests that Checkpointed reads.
const newestCheckpoints = 16

// Checkpointed implements txsink.GroupHistory. It returns the positions of the restored checkpoint,
// and those of the newest checkpoints of earlier attempts, each only for the job's own Kafka
// cluster (inputs.Local). It skips this attempt's checkpoints. The attempt commits each offset to the
// group with a mark in its metadata, so txsink recognizes those offsets without the checkpoints.
func (h groupHistory) Checkpointed(ctx context.Context) ([][]record.Position, error) {
	refs, err := h.catalog.List(ctx)
	if err != nil {
		return nil, err
	}
	all := [][]record.Position{inputs.Local(h.start.Base.Positions)}
	read := 0
	for _, ref := range refs {
		if ref.Run == h.start.Run { // this attempt marks its offsets
			continue
		}
		read++
		if read > newestCheckpoints {
			break
		}
		m, err := h.catalog.Read(ctx, ref.Location, "")
		if corrupt := (*checkpoint.CorruptError)(nil); errors.As(err, &corrupt) {
			continue // damaged, or collected since the listing
		}
		if err != nil {
			return nil, err
		}
		all = append(all, inputs.Local(m.Positions))
	}
	return all, nil
}

// MovedTo reports whether --seek has made this attempt start at the given offset of the group.
// Package txsink tests for this optional method. Without it, txsink would take such an offset for
// another application's, because it lacks the job's mark.
func (h groupHistory) MovedTo(offset record.Position) bool {
	return slices.ContainsFunc(h.start.Translated, func(p record.Position) bool {
		return p.Topic == offset.Topic && p.Partition == offset.Partition && p.Offset == offset.Offset
	})
}

// NoteForeign implements txsink.GroupHistory.
func (h groupHistory) NoteForeign(ctx context.Context) error {
	return h.catalog.NoteForeignGroup(ctx, h.group)
}

// WasForeign implements txsink.GroupHistory.
func (h groupHistory) WasForeign(ctx context.Context) (bool, error) {
	return h.catalog.IsForeignGroup(ctx, h.group)
}
