package repair

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// This file checks whether the sources can give a replay the same records that the job has read.
// They cannot if a topic was deleted, recreated or compacted, or if the source had a relative
// start.

// StartOf returns where a rebuild from an empty state begins to read a source with the start s. A
// fixed time is kept. A relative start, such as "latest" or a consumer group's offsets, would now
// select other records than at the job's first start, so the rebuild reads from the beginning.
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

// lostTopics returns the sources that have read a topic which no longer exists, including those
// that earlier checkpoints have noted.
func (j *Job) lostTopics(ctx context.Context) ([]string, error) {
	sources, err := j.goneTopics(ctx)
	if j.Last.Written != nil {
		sources = append(sources, j.Last.Written.LostTopics...)
	}
	slices.Sort(sources)
	return slices.Compact(sources), err
}

// goneTopics returns the sources that have lost a topic since the last checkpoint.
func (j *Job) goneTopics(ctx context.Context) (sources []string, err error) {
	for _, p := range j.Last.Positions {
		name := subscription.SourceOf(p.Source)
		// At offset 0, the job has read nothing that it could lose.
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

// startingOver returns the indexes of the Kafka sources that a replay cannot resume from the
// savepoint from, because it has no position for them. If from is nil, those are all Kafka sources.
func (j *Job) startingOver(from *checkpoint.Savepoint) (sources []int) {
	var resuming map[string]bool
	if from != nil {
		resuming = inputs.Resuming(j.Settings.Graph, from.Positions)
	}
	for i, s := range j.Sources {
		if s.Topic != "" && !resuming[subscription.SourceOf(s.Name)] {
			sources = append(sources, i)
		}
	}
	return sources
}

// historyRisks returns the risks of the sources that the replay reads without a position from the
// savepoint from, which may be nil. Such a source may start earlier than it did in the job, and it
// may be unknown whether its topic is compacted. A source has no risk if only kept queries use it,
// or if its rows come from the job's state, because the replay then does not need its history.
func (j *Job) historyRisks(ctx context.Context, plan *Rebuild, from *checkpoint.Savepoint) (risks []Risk) {
	unused := topology.Division{Topics: plan.Kept}.Unused(j.Settings.Graph.Blueprint())
	for _, i := range j.startingOver(from) {
		s := &j.Sources[i]
		if name := subscription.SourceOf(s.Name); unused[name] || slices.Contains(plan.Scope.StoredTables(), name) {
			continue
		}
		if s.Start != StartOf(s.Start) {
			risks = append(risks, Risk{Kind: EarlierStart, Input: s.Topic, Text: fmt.Sprintf(
				"source %s has the start %s, but the replay reads all of topic %s",
				s.Name, duration.Shorten(s.Start.String()), s.Topic)})
		}
		if !needsEachRecord(s) {
			continue
		}
		if policy, err := j.cleanupPolicy(ctx, s.Topic); policy == "" {
			text := "topic " + s.Topic + " may be compacted; " + kafka.WhyNoSettings(err)
			risks = append(risks, Risk{Kind: UnknownHistory, Input: s.Topic, Text: text})
		}
	}
	return slices.Compact(risks)
}

// moveRisks returns a risk for each output whose query reads another input topic in the new
// pipeline than in the former one. Only the user knows whether the new topic is a full copy.
func (j *Job) moveRisks(plan *Rebuild) (risks []Risk) {
	e := j.edit()
	for _, t := range j.sinkTopics() {
		topic := t.written.Topic
		former := e.replacedInput(topic)
		// The risk applies only if the replay replaces state or rows. For a Lossy topic, applyScope
		// has already added a LostHistory risk.
		if former != "" && t.hasPast() && plan.Scope.Of(topic).Treatment != checkpoint.Lossy {
			risks = append(risks, Risk{Kind: LostHistory, Topic: topic, Text: fmt.Sprintf("the totals and rows of topic "+
				"%s will lose the records of topic %s, unless the new input has them too", topic, former)})
		}
	}
	return risks
}

// needsEachRecord reports whether compaction takes input away from a source. A table needs only the
// last row of each key, unless a join reads it as of earlier event times.
func needsEachRecord(s *topology.Source) bool { return !s.Table || s.ReadAsOf }

// cleanupPolicy returns the cleanup.policy of a topic, or "" if the setting cannot be read.
func (j *Job) cleanupPolicy(ctx context.Context, topic string) (string, error) {
	const key = "cleanup.policy"
	configs, err := j.Kafka.TopicSettings(ctx, []string{topic}, key) // after an error, the topic has no entry
	return configs[topic][key], err
}

// maySkipInput reports whether a replay from the given positions would skip input that Kafka has
// deleted. It can do so only with --accept-loss. Without that flag, the job stops at the gap.
func (j *Job) maySkipInput(ctx context.Context, starts []record.Position) (bool, error) {
	named := consent.Mentioned(j.Settings.AcceptLoss)
	for _, p := range starts {
		isNamed := slices.Contains(named, p.Source) || slices.Contains(named, subscription.SourceOf(p.Source))
		if !isNamed || !inputs.Continues(j.Settings.Graph, p) {
			continue
		}
		if gone, err := j.isGone(ctx, p); gone || err != nil {
			return gone, err
		}

		at := kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		logs, err := j.Kafka.Extents(ctx, []kafka.TopicPartition{at})
		// The position is outside the log: retention has passed it, or the log was truncated.
		if err != nil || logs[at].First > p.Offset || logs[at].End < p.Offset {
			return true, err
		}
	}
	return false, nil
}
