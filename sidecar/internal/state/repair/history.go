package repair

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// StartOf returns where a rebuild from an empty state reads a source. Only a fixed time means the same as it
// did at the job's first start.
func StartOf(s topology.Start) topology.Start { return topology.Start{At: s.At} }

// isGone reports whether the topic of a position, which a source still selects, was deleted or recreated.
func (j *Job) isGone(ctx context.Context, p record.Position) (bool, error) {
	if !inputs.Continues(j.Settings.Graph, p) {
		return false, nil
	}
	if !slices.ContainsFunc(j.Sources, func(s topology.Source) bool { return s.Topic == p.Topic }) {
		return true, nil
	}
	t, err := j.Kafka.Topic(ctx, p.Topic)
	return err == nil && record.TopicID(t.ID).Replaces(p.TopicID), err
}

// lostTopics returns checkpoint.Written.LostTopics.
func (j *Job) lostTopics(ctx context.Context) (sources []string, err error) {
	if j.Last.Written != nil {
		sources = slices.Clone(j.Last.Written.LostTopics)
	}
	for _, p := range j.Last.Positions {
		name := subscription.SourceOf(p.Source)
		if p.Offset == 0 || slices.Contains(sources, name) {
			continue
		}

		if gone, err := j.isGone(ctx, p); err != nil {
			return nil, err
		} else if gone {
			sources = append(sources, name)
		}
	}
	return sources, nil
}

// historyRisks checks the sources that have no position in from, which may be nil.
func (j *Job) historyRisks(ctx context.Context, from *checkpoint.Savepoint) (risks []Risk, err error) {
	var resuming map[string]bool
	if from != nil {
		resuming = inputs.Resuming(j.Settings.Graph, from.Positions)
	}
	lost, err := j.lostTopics(ctx)
	if err != nil {
		return nil, err
	}

	for _, s := range j.Sources {
		name := subscription.SourceOf(s.Name)
		if s.Topic == "" || resuming[name] {
			continue
		}
		if s.Start != StartOf(s.Start) {
			risks = append(risks, Risk{EarlierStart, fmt.Sprintf(
				"source %s has the start %s, but the replay reads all of topic %s", s.Name, s.Start, s.Topic)})
		}
		if slices.Contains(lost, name) {
			risks = append(risks, lossOf("source %s has read a topic that was deleted or replaced since", name))
		}

		trimmed, err := j.retentionRisks(ctx, &s)
		if err != nil {
			return nil, fmt.Errorf("source %s: check its history: %w", s.Name, err)
		}
		risks = slices.Concat(risks, trimmed, j.compactionRisks(ctx, &s))
	}
	return slices.Compact(risks), nil
}

func lossOf(format string, args ...any) Risk {
	return Risk{LostHistory, fmt.Sprintf(format, args...) + ", so totals would cover only the remaining records"}
}

func (j *Job) compactionRisks(ctx context.Context, s *topology.Source) []Risk {
	if s.Table && !s.ReadAsOf {
		return nil
	}

	const key = "cleanup.policy"
	configs, _ := j.Kafka.TopicSettings(ctx, []string{s.Topic}, key) // after an error, the topic has no entry
	switch policy := configs[s.Topic][key]; {
	case policy == "":
		return []Risk{{UnknownHistory, "topic " + s.Topic + " may be compacted; that check needs the ACL DescribeConfigs"}}
	case strings.Contains(policy, "compact"):
		return []Risk{lossOf("topic %s is compacted", s.Topic)}
	}
	return nil
}

func (j *Job) retentionRisks(ctx context.Context, s *topology.Source) ([]Risk, error) {
	partitions := partitionsOf(s.Topic, len(s.Owner))
	logs, err := j.Kafka.Extents(ctx, partitions)
	if err != nil {
		return nil, err
	}
	trimmed, err := inputs.Trimmed(ctx, j.Kafka, partitions, logs, inputs.StartOf(StartOf(s.Start)))
	if len(trimmed) == 0 {
		return nil, err
	}
	return []Risk{lossOf("Kafka has deleted the first %d offsets of %v", logs[trimmed[0]].First, trimmed[0])}, nil
}

// maySkipInput reports whether --accept-loss lets a replay from the given positions pass deleted records.
// Without that flag, the job stops at them.
func (j *Job) maySkipInput(ctx context.Context, starts []record.Position) (bool, error) {
	for _, p := range starts {
		if !settings.AcceptsLoss(j.Settings, p.Source) || !inputs.Continues(j.Settings.Graph, p) {
			continue
		}
		if gone, err := j.isGone(ctx, p); gone || err != nil {
			return gone, err
		}

		at := kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		logs, err := j.Kafka.Extents(ctx, []kafka.TopicPartition{at})
		if err != nil || logs[at].First > p.Offset || logs[at].End < p.Offset {
			return true, err
		}
	}
	return false, nil
}
