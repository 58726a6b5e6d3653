package sidecar

import (
	"context"
	"path/filepath"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/base/private"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/sidecar/internal/topics/preflight"
)

// CheckpointLocation returns the location that the setting checkpoint.store names. If that is a
// Kafka topic, the location has the job's brokers and login.
func CheckpointLocation(c *config.Config) checkpoint.Location {
	l := storeLocation(&c.Checkpoint, c.Network)
	if l.Kafka != nil {
		l.Kafka.Connection = connection(c, "kafka", c.Network)
	}
	if c.HasDefaultStore() {
		l.OfJob = func(job string) checkpoint.Location {
			other := *c
			other.Checkpoint.Store = c.StoreOf(job)
			return CheckpointLocation(&other)
		}
	}
	return l
}

// CopySavepoint copies a savepoint to the checkpoint store of s, which is created if it is missing.
func CopySavepoint(ctx context.Context, s Settings, saved *checkpoint.Saved) error {
	return ops.CopySavepoint(ctx, &s, saved)
}

// OpenStore opens the checkpoint store of s for writing, and creates it if needed. The caller closes it.
func OpenStore(ctx context.Context, s Settings) (*checkpoint.Catalog, error) {
	return storeio.Open(ctx, &s)
}

// openStore opens the checkpoint store. If the store is a Kafka topic that does not exist,
// openStore creates it, unless the job has committed before and would refuse to start from an empty
// store (restore.CheckNewStore).
func (j *Job) openStore(ctx context.Context) (*checkpoint.Catalog, error) {
	if err := j.checkDefaultStore(ctx); err != nil {
		return nil, err
	}

	s := *j.settings
	for _, store := range []*checkpoint.Location{&s.Checkpoint.Store, s.Savepoints.Store} {
		if store != nil && store.IsDir() {
			private.Restrict(filepath.Join(store.Dir, s.Job))
		}
	}
	if s.Checkpoint.Store.Kafka != nil {
		topic := *s.Checkpoint.Store.Kafka
		topic.BeforeCreate = func(ctx context.Context, brokers *kafka.Cluster) error {
			return restore.CheckNewStore(ctx, j.settings, brokers, j.lease)
		}
		s.Checkpoint.Store.Kafka = &topic
	}
	return storeio.Open(ctx, &s)
}

// checkDefaultStore refuses a run with the default directory if the job has committed with its
// default topic. That happens if the job turns its transactions off, or if a bounded run has the name
// of a live job. The run would find no checkpoint, and take itself for new or its store for lost.
func (j *Job) checkDefaultStore(ctx context.Context) error {
	s := j.settings
	usual := s.Checkpoint.Store.Of(s.Job)
	if !s.Checkpoint.Store.IsDir() || usual.Kafka == nil {
		return nil
	}

	ctx, cancel := context.WithTimeoutCause(ctx, s.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	brokers, err := preflight.Connect(ctx, s, j.waitsFor)
	if err != nil {
		return err
	}
	defer brokers.Close()
	return restore.CheckNothingIn(ctx, usual, s, brokers)
}

// shareKafkaHistory gives all Kafka clients of an instance one kafka.History, including the client
// of a checkpoint store in a topic. What one client learns, such as a timeout or a refused login,
// then holds for all.
func shareKafkaHistory(s *Settings) {
	s.Kafka = s.Kafka.WithNewHistory(s.Logger)
	if s.Checkpoint.Store.Kafka != nil {
		topic := *s.Checkpoint.Store.Kafka
		topic.Connection.History = s.Kafka.History
		s.Checkpoint.Store.Kafka = &topic
	}
}
