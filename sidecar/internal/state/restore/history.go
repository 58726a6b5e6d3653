package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/topics/groupstart"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// adviceTimeout limits requests without which the job can go on.
const adviceTimeout = 5 * time.Second

// warnOfDeletedHistory names each new source that should start at records which Kafka has deleted.
func (a *attempt) warnOfDeletedHistory(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, adviceTimeout)
	defer cancel()

	graph := a.Settings.Graph
	resuming := inputs.Resuming(graph, a.point.Base.Positions)
	for i := range graph.Sources {
		s := &graph.Sources[i]
		if resuming[s.Name] || s.File != nil || s.Start.Latest {
			continue
		}

		trimmed, offsets, err := a.deletedHistory(ctx, s)
		if err != nil {
			a.Settings.Logger.Warn("cannot check whether a new source has all its history", "source", s.Name, "error", err)
		}
		if offsets == 0 {
			continue
		}

		text := fmt.Sprintf("source %s may lack part of its input: Kafka has deleted the first %d offsets of %s, "+
			"usually because of retention", s.Name, offsets, groupstart.List(trimmed))
		if len(graph.WithoutCutoff(s.Name)) > 0 {
			a.Status.Warn(text + "; totals and other results with state cover only the remaining records")
		} else {
			a.Settings.Logger.Warn(text)
		}
	}
}

// deletedHistory returns the partitions that start right after deleted offsets, and the number of
// those offsets. After an error it returns what it has.
func (a *attempt) deletedHistory(
	ctx context.Context, s *topology.SourceNode,
) (trimmed []kafka.TopicPartition, offsets int64, err error) {
	source := a.groupSource(s)
	logs, unlisted := a.Kafka.ExtentsNow(ctx, source.Partitions())
	trimmed, err = inputs.Trimmed(ctx, a.Kafka, source.Partitions(), logs, inputs.StartOf(s.Start))
	if len(trimmed) == 0 {
		return nil, 0, cmp.Or(err, unlisted)
	}

	starts := map[kafka.TopicPartition]int64{}
	var topics []string
	for _, t := range source.Topics {
		topics = append(topics, t.Topic)
	}
	for _, p := range a.point.GroupOffsets {
		if inputs.Node(a.Settings.Graph, p.Source) == s {
			starts[kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = p.Offset
		}
	}

	const policy = "cleanup.policy"
	configs, _ := a.Kafka.TopicSettings(ctx, topics, policy) // the ACL for it is optional
	trimmed = slices.DeleteFunc(trimmed, func(p kafka.TopicPartition) bool {
		keepsAllRows := s.Shape.Table && configs[p.Topic][policy] == "compact"
		atGroup := s.Start.Group != "" && starts[p] > 0
		return keepsAllRows || atGroup || starts[p] > logs[p].First
	})
	for _, p := range trimmed {
		offsets += logs[p].First
	}
	return trimmed, offsets, unlisted
}

// warnOfEarlierResults warns if a new job finds records in the topic of a destination.
func (a *attempt) warnOfEarlierResults(ctx context.Context, topic string) error {
	if a.point.Base.Checkpoint > 0 || a.point.FromSavepoint {
		return nil
	}

	var partitions []kafka.TopicPartition
	for p := range int32(a.partitions[topic]) {
		partitions = append(partitions, kafka.TopicPartition{Topic: topic, Partition: p})
	}
	logs, err := a.Kafka.Extents(ctx, partitions)
	if err != nil {
		return err
	}

	if slices.ContainsFunc(partitions, func(p kafka.TopicPartition) bool { return logs[p].First < logs[p].End }) {
		a.Status.Warn(fmt.Sprintf("the job is new, but topic %s already has records, perhaps of a retired job; "+
			"its destination receives those that it lacks; to start empty, stop the job, run weir retire --outputs, "+
			"and empty the destination", topic))
	}
	return nil
}
