package sidecar

import (
	"context"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
)

// CheckpointLocation returns checkpoint.store. A topic is reached with the job's brokers and login.
func CheckpointLocation(c *config.Config) checkpoint.Location {
	l := StoreLocation(&c.Checkpoint)
	if l.Kafka != nil {
		l.Kafka.Connection = connection(c, "kafka")
	}
	return l
}

// CopySavepoint copies a savepoint to the checkpoint store of s, which is created if it is missing.
func CopySavepoint(ctx context.Context, s Settings, saved *checkpoint.Saved) error {
	return ops.CopySavepoint(ctx, &s, saved)
}
