package repair

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// No repair changes an append topic, but weir verify compares it with a replay. This file notes at the
// start of an attempt where the records of each such topic's query begin; see checkpoint.Appended.

// Appended describes the append topics before the first write of an attempt, which starts at the given
// positions. history is the result of Job.History. The earlier attempts must be fenced.
func (j *Job) Appended(
	ctx context.Context, history *checkpoint.History, start Start, positions []record.Position,
) (list []checkpoint.Appended, _ error) {
	topics := slices.DeleteFunc(j.sinkTopics(), func(t sinkTopic) bool { return t.use.Upserts })
	var partitions []kafka.TopicPartition
	for _, t := range topics {
		partitions = append(partitions, partitionsOf(t.written.Topic, t.Partitions)...)
	}
	if len(partitions) == 0 {
		return nil, nil
	}
	ends, err := j.Kafka.ListOffsets(ctx, partitions, kafka.Latest, kafka.ReadUncommitted)
	if err != nil {
		return nil, fmt.Errorf("find the ends of the append topics: %w", err)
	}

	for _, t := range topics {
		a := appendStart{Job: j, Start: start, topic: t, positions: positions}
		for _, p := range partitionsOf(t.written.Topic, t.Partitions) {
			a.ends = append(a.ends, ends[p])
		}
		list = append(list, a.describe(history.Queries[t.written.Topic].Edited))
	}
	return list, nil
}

// appendStart is the start of an attempt, for one append topic.
type appendStart struct {
	*Job
	Start
	topic     sinkTopic
	ends      []int64
	positions []record.Position
}

// describe returns the entry of the topic. edited is the last checkpoint with another query, or 0.
func (a appendStart) describe(edited record.CheckpointID) checkpoint.Appended {
	name := a.topic.written.Topic
	is, was := checkpoint.Appended{Topic: name, Ends: a.ends}, a.Last.Written.AppendedTo(name)
	isSameQuery := edited == a.Last.Written.Query(name).Edited && !a.refills()
	switch {
	case was != nil && isSameQuery:
		is.Start, is.Rewound = was.Start, was.Rewound || a.rewinds()
		if !includes(a.Last.Outputs, a.topic.Topic) { // it was recreated
			is.Start.From = nil
		}
	// The checkpoint has no entry, but its history shows that the topic has never had another query.
	case isSameQuery && edited == 0 && a.Last.Written.HasHistory() && a.Last.Savepoint == nil && !a.hasRelativeStart():
		is.Rewound = a.Job.mayBeRewound() || a.rewinds()
	default:
		is.Start = a.begin()
	}
	return is
}

// hasRelativeStart reports whether a source of the query may have skipped input that a replay reads.
func (a appendStart) hasRelativeStart() bool {
	upstream := topology.StreamsBefore(a.Settings.Graph, a.topic.written.Topic)
	return slices.ContainsFunc(a.Settings.Graph.Sources, func(s topology.SourceNode) bool {
		return upstream[s.Name] && !s.Shape.Table && s.Start != StartOf(s.Start)
	})
}

func (a appendStart) rebuilds() bool {
	return a.Began != nil && a.Repair != nil && a.Repair.Rebuilding != nil
}

func (a appendStart) keeps() bool {
	return a.Began != nil && slices.Contains(a.Began.Kept, a.topic.written.Topic)
}

// refills reports whether the attempt begins a rebuild that writes its results to the topic.
func (a appendStart) refills() bool {
	return a.rebuilds() && !a.keeps() && !slices.Contains(a.Repair.Silent, a.topic.written.Topic)
}

// rewinds reports whether the attempt writes results for input that the last checkpoint has passed.
func (a appendStart) rewinds() bool {
	upstream := topology.StreamsBefore(a.Settings.Graph, a.topic.written.Topic)
	isPassed := func(p record.Position) bool {
		isLater := func(last record.Position) bool {
			return last.Source == p.Source && last.Partition == p.Partition && last.TopicID == p.TopicID &&
				last.Offset > p.Offset
		}
		return upstream[subscription.SourceOf(p.Source)] && slices.ContainsFunc(a.Last.Positions, isLater)
	}
	return !a.rebuilds() && !a.keeps() && slices.ContainsFunc(a.positions, isPassed)
}

// begin describes the start of a new query.
func (a appendStart) begin() checkpoint.QueryStart {
	name, last := a.topic.written.Topic, a.Last
	s := checkpoint.QueryStart{
		Checkpoint: last.Checkpoint, Time: time.Now().UTC(), From: slices.Clone(a.ends),
		Edited: last.Checkpoint > 0 || a.ByFlag,
	}
	positions := a.positions
	switch {
	case a.refills():
		s.Edited, s.Horizon = a.Began.From != nil, a.Repair.Horizons[name].Time
		if !s.Edited {
			positions = nil
		}
	case a.rebuilds(), a.keeps(): // the topic gets no results before the end of the replay
		positions = last.Positions
	default:
		s.Continued = s.Edited && a.Began == nil && !a.ByFlag && !a.rewinds()
	}

	s.Skipped = a.skipped(positions, s.Time)
	s.Unsettled = s.Edited && !(s.Continued && last.Written.SettledFor(name).Checkpoint == last.Checkpoint)
	return s
}

// skipped describes the input of the topic's query before the positions.
func (a appendStart) skipped(positions []record.Position, now time.Time) (list []checkpoint.SkippedInput) {
	upstream := topology.StreamsBefore(a.Settings.Graph, a.topic.written.Topic)
	for _, s := range a.Sources {
		if !upstream[subscription.SourceOf(s.Name)] || s.Table {
			continue
		}
		in := checkpoint.SkippedInput{Source: s.Name, Topic: s.Topic, Latest: record.NoTime}
		for _, p := range positions {
			if p.Source != s.Name || p.Offset <= 0 {
				continue
			}
			in.Ends = append(in.Ends, make([]int64, max(int(p.Partition)+1-len(in.Ends), 0))...)
			in.Ends[p.Partition], in.Latest = p.Offset, max(in.Latest, latestBefore(p, now))
		}
		if in.Ends != nil {
			list = append(list, in)
		}
	}
	return list
}

// decideCompared returns the treatment of an append topic that weir verify compares. The replay
// writes nothing, so any result that no lost record can affect is worth computing.
func (e *evidence) decideCompared() checkpoint.Decision {
	switch {
	case e.lost == nil:
		return e.decision(checkpoint.Complete, nil, "")
	case e.lost.Obstacle != "":
		return e.decision(checkpoint.Kept, nil, e.cause+", and "+e.lost.Obstacle)
	}
	return e.decision(checkpoint.FromHorizon, e.lost, e.cause)
}
