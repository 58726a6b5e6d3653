package upgrade

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
	"github.com/weirstream/weir/topology"
)

// Job is a job that runs in other processes.
type Job struct {
	// Settings have the pipeline that the job is to run.
	Settings settings.Settings
	Catalog  *checkpoint.Catalog
	// Addresses fetch the job's status. Each call may reach another instance. It returns a
	// *RefusedError if that one runs too old a release.
	Addresses []func(context.Context) (jobstatus.Status, error)
	// Instances is the number of instances after the roll. If it is 0, the number before the upgrade
	// is used, or cluster.expect if that is lower.
	Instances int

	// substitute, unless it is nil, takes the place of the last checkpoint, which is lost; see lost.go.
	substitute *checkpoint.Manifest
}

// RefusedError means that nothing was changed, and that an administrator must decide what to do.
type RefusedError struct{ Reason string }

// Error returns the reason.
func (e *RefusedError) Error() string { return e.Reason }

// OperatorDecides reports that another try cannot fix the error.
func (e *RefusedError) OperatorDecides() bool { return true }

// commitTries bounds the reads of the last checkpoint, which a running job may delete at any time.
const commitTries = 10

// lastCommitted returns the manifest of the job's last committed checkpoint.
func (j *Job) lastCommitted(ctx context.Context) (*checkpoint.Manifest, error) {
	if j.substitute != nil {
		return j.substitute, nil
	}
	for try := 1; ; try++ {
		m, err := ops.LastCommitted(ctx, j.Settings, j.Catalog)
		if !errors.Is(err, checkpoint.ErrNotFound) || try == commitTries {
			return m, err
		}
	}
}

// lastForReplay returns the last committed checkpoint for the start of the replay that this command
// runs in its own process (head_start.go). That replay reads the job's stored tables from it. If
// the job has tables, it pins the checkpoint, so that the job keeps the files until release is
// called. If the pin fails, as for a user who may only read the store, it returns the checkpoint
// without one.
func (j *Job) lastForReplay(ctx context.Context) (_ *checkpoint.Manifest, release func(), _ error) {
	hasTables := slices.ContainsFunc(j.Settings.Graph.Sources, func(s topology.SourceNode) bool { return s.Shape.Table })
	for try := 1; ; try++ {
		m, err := j.lastCommitted(ctx)
		if err != nil || !hasTables || m.Lost != nil {
			return m, func() {}, err
		}
		release, err := stored.Checkpoint{Manifest: m}.Pin(ctx, j.Catalog, j.Settings.Logger)
		if err == nil {
			return m, release, nil
		}
		if !errors.Is(err, checkpoint.ErrNotFound) || try == commitTries {
			j.Settings.Logger.Debug("reading the job's tables without a pin", "error", err)
			return m, func() {}, nil
		}
	}
}

// findUpgrade returns the newest recorded upgrade that matches. It returns a *RefusedError for a
// record that cannot be read.
func (j *Job) findUpgrade(ctx context.Context, match func(*checkpoint.Upgrade) bool) (*checkpoint.Upgrade, error) {
	u, err := j.Catalog.FindUpgrade(ctx, match)
	if errors.Is(err, checkpoint.ErrUnreadable) {
		return nil, &RefusedError{err.Error()}
	}
	return u, err
}

// instancesAfter returns how many instances must run the new release for a roll to be complete.
// before is the number of instances before the roll.
func (j *Job) instancesAfter(before int) int {
	if j.Instances > 0 {
		return j.Instances
	}
	if c := j.Settings.Cluster; c != nil && c.Expect > 0 {
		return min(before, c.Expect)
	}
	return before
}

// withKafka calls use with a connection, for kafka.start_timeout at most.
func (j *Job) withKafka(ctx context.Context, use func(context.Context, *kafka.Cluster) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, j.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	brokers, err := kafka.Open(ctx, j.Settings.Kafka)
	if err != nil {
		return err
	}
	defer brokers.Close()
	return use(ctx, brokers)
}

// partitionsOf returns the partitions of a topic, or none if the topic does not exist.
func partitionsOf(ctx context.Context, brokers *kafka.Cluster, topic string) (list []kafka.TopicPartition, err error) {
	if exists, err := brokers.Exists(ctx, topic); err != nil || !exists {
		return nil, err
	}
	t, err := brokers.Topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	for p := range t.Partitions {
		list = append(list, kafka.TopicPartition{Topic: topic, Partition: int32(p)})
	}
	return list, nil
}

// outputPartitions returns the number of partitions that the job writes in each output topic after
// checkpoint last. That can be fewer than the topic has now; see outputs.Widths. It is 0 for a
// topic that does not exist.
func (j *Job) outputPartitions(ctx context.Context, last *checkpoint.Manifest) (topology.Partitions, error) {
	counts := topology.Partitions{}
	_, names := j.Settings.Graph.Topics()
	return counts, j.withKafka(ctx, func(ctx context.Context, brokers *kafka.Cluster) error {
		for _, topic := range names {
			partitions, err := partitionsOf(ctx, brokers, topic)
			if err != nil {
				return err
			}
			widths := outputs.Widths(j.Settings.Graph, last, []checkpoint.Topic{{Topic: topic, Partitions: len(partitions)}})
			counts[topic] = cmp.Or(widths[topic], len(partitions))
		}
		return nil
	})
}

// stableOffsets returns the sum of the last stable offsets of each output topic in m. It leaves out
// the ledger.
func (j *Job) stableOffsets(ctx context.Context, m *checkpoint.Manifest) (map[string]int64, error) {
	sums := map[string]int64{}
	return sums, j.withKafka(ctx, func(ctx context.Context, brokers *kafka.Cluster) error {
		var all []kafka.TopicPartition
		for _, t := range m.Outputs {
			if t.Topic == j.Settings.Ledger {
				continue
			}
			partitions, err := partitionsOf(ctx, brokers, t.Topic)
			if err != nil {
				return err
			}
			all = append(all, partitions...)
		}
		offsets, err := brokers.ListOffsets(ctx, all, kafka.Latest, kafka.ReadCommitted)
		for p, offset := range offsets {
			sums[p.Topic] += offset
		}
		return err
	})
}
