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
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// The cut is the point at which a replay ends: an offset for each input partition, with the
// watermark that the job had there. The watermarks make the replay close the same windows as the
// job, and no others.

// eventTimes describes how each source with event time computes its watermark in the new pipeline.
func (j *Job) eventTimes() map[string]checkpoint.EventTime {
	g, times := j.Settings.Graph, map[string]checkpoint.EventTime{}
	for _, s := range g.Sources {
		if s.Time.IsEventTime() {
			times[s.Name] = checkpoint.EventTime{
				From: short(topology.EventTimeOf(g, s.Name)), DelayMillis: s.Time.Disorder.Milliseconds(),
			}
		}
	}
	return times
}

// cut returns the end of the replay for each partition of the plan, in their order. If r has a cut
// already, its offsets stay. Otherwise the replay usually ends at the ends of the topics, so that no
// partition lags another. It ends at the offsets of the last checkpoint in three cases:
//   - The repair is exact.
//   - The replay discards records, such as dead letters. Beyond that checkpoint, it would discard
//     some that the job has never written.
//   - The replay's tables will be compared with the job's (r.JobRows), which requires the same
//     input.
//
// In two further cases it does so in each partition in which the job can continue at that offset,
// unless the job may have been rewound:
//   - A database gets the corrections. The deletes of new input are then no deletes of the repair, and
//     so are free of its guards.
//   - The last checkpoint is lost. The job then notices a new snapshot of a table as it always does.
func (j *Job) cut(ctx context.Context, r *checkpoint.Repair) (cut []record.Position, err error) {
	known, keepsOffsets := r.Cut, true
	prefersOffsets := (ReachesDatabase(j.Settings.Graph, r) || j.Last.Lost != nil) && !j.mayBeRewound()
	if known == nil {
		known, keepsOffsets = j.Last.Positions, r.Exact || discards(r) || len(r.JobRows) > 0
	}
	resuming, times := inputs.Resuming(j.Settings.Graph, known), j.eventTimes()

	for _, s := range j.Sources {
		ends, err := j.endsOf(ctx, &s)
		if err != nil {
			return nil, fmt.Errorf("source %s: find where the replay ends: %w", s.Name, err)
		}

		name, earlier := subscription.SourceOf(s.Name), positionsOf(&s, known)
		var resumable map[int32]bool
		if prefersOffsets && !keepsOffsets {
			if resumable, err = j.resumablePartitions(ctx, ends, earlier); err != nil {
				return nil, fmt.Errorf("source %s: find where the replay ends: %w", s.Name, err)
			}
		}
		for _, p := range ends {
			was := earlier[p.Partition]
			if p.TopicID.Replaces(was.TopicID) {
				was = record.Position{}
			}

			// hasRead is false for a source that is new in this pipeline. Its replay ends at the end of
			// its topic.
			hasRead := len(earlier) > 0 || resuming[name]
			// endsOf may have marked the partition as idle. If the job had a usable watermark there,
			// that watermark applies instead. If not, the partition still is not idle if the job had
			// records left to read in it, and the empty clock removes the mark.
			if clock := j.clockAfter(was, times[name]); clock.Timed || hasRead && was.Offset < p.Offset {
				p.Clock = clock
			}
			if (keepsOffsets || resumable[p.Partition]) && hasRead {
				p.Offset = was.Offset // 0 in a partition that the job has not read yet
			}
			cut = append(cut, p)
		}
	}
	return cut, nil
}

// mayBeRewound reports whether the outputs may have results of input beyond the last checkpoint. A
// replay that ended there would take those results back.
func (j *Job) mayBeRewound() bool {
	seeks, _ := checkpoint.SeeksIn([]byte(j.Last.Plan)) // the restore reports the error
	movesBack := func(s checkpoint.Seek) bool { return s.Repeated > 0 }
	return j.Last.Repair.In(checkpoint.Replaying) || j.Last.Written.HasInherited() ||
		slices.ContainsFunc(seeks, movesBack)
}

// resumablePartitions returns the partitions of one topic that still have the job's next offset. ends
// has their ends, and earlier the job's positions.
func (j *Job) resumablePartitions(
	ctx context.Context, ends []record.Position, earlier map[int32]record.Position,
) (map[int32]bool, error) {
	resumable := map[int32]bool{}
	if len(ends) == 0 {
		return resumable, nil
	}
	partitions := partitionsOf(ends[0].Topic, len(ends))
	logs, err := j.Kafka.Extents(ctx, partitions)
	for i, p := range partitions {
		was := earlier[p.Partition]
		isInLog := logs[p].First <= was.Offset && was.Offset <= ends[i].Offset
		resumable[p.Partition] = isInLog && !ends[i].TopicID.Replaces(was.TopicID)
	}
	return resumable, err
}

// discards reports whether the replay has a silent topic that is not corrected afterwards, such as
// a topic of dead letters. The replay's records for that topic are never written.
func discards(r *checkpoint.Repair) bool {
	return slices.ContainsFunc(r.Silent, func(topic string) bool {
		return !slices.ContainsFunc(r.Outputs, func(c checkpoint.Correction) bool { return c.Topic == topic })
	})
}

// endsOf returns the last stable offsets of a source. If the source has event time and an idle
// timeout, it marks each partition without a record in that period as idle, by giving it the
// watermark record.EndOfTime. A source without a topic has no ends.
func (j *Job) endsOf(ctx context.Context, s *topology.Source) (ends []record.Position, err error) {
	if s.Topic == "" {
		return nil, nil
	}
	t, err := j.Kafka.Topic(ctx, s.Topic)
	if err != nil {
		return nil, err
	}

	partitions := partitionsOf(s.Topic, len(s.Owner))
	offsets, err := j.Kafka.ListOffsets(ctx, partitions, kafka.Latest, kafka.ReadCommitted)
	for _, p := range partitions {
		ends = append(ends, record.Position{
			Source: s.Name, Topic: s.Topic, TopicID: t.ID, Partition: p.Partition, Offset: offsets[p], LeaderEpoch: -1,
		})
	}
	if err != nil || !s.Time.IsEventTime() || s.Time.Idle == 0 {
		return ends, err
	}

	recent, err := j.Kafka.ListOffsets(ctx, partitions, time.Now().Add(-s.Time.Idle).UnixMilli(), kafka.ReadUncommitted)
	for i, p := range partitions {
		// ListOffsets returns a negative offset if no record is as recent as the given time.
		if recent[p] < 0 {
			ends[i].Clock = record.Clock{Timed: true, Watermark: record.EndOfTime}
		}
	}
	return ends, err
}

// positionsOf returns the positions of a source by partition. A renamed source gets those of its topic.
func positionsOf(s *topology.Source, all []record.Position) map[int32]record.Position {
	found := map[int32]record.Position{}
	for _, p := range all {
		if p.Topic == s.Topic && found[p.Partition].Source != s.Name {
			found[p.Partition] = p
		}
	}
	return found
}

// clockAfter translates the stored watermark of the position p to the new pipeline. The last
// argument describes the source's event time in that pipeline.
//
// If an edit has raised the watermark delay from one minute to five, the watermark is four minutes
// earlier. If the event time now comes from another expression, the stored watermark means nothing,
// and the result has none.
func (j *Job) clockAfter(p record.Position, is checkpoint.EventTime) record.Clock {
	if !p.Clock.Timed || j.Last.Written == nil {
		return record.Clock{}
	}
	was := j.Last.Written.EventTimes[subscription.SourceOf(p.Source)]
	if was.From != is.From {
		return record.Clock{}
	}

	clock := record.Clock{Timed: true, Watermark: p.Clock.Watermark}
	// A value outside this range is a marker, such as record.EndOfTime, and must not be shifted.
	if clock.Watermark >= record.MinTime && clock.Watermark <= record.MaxTime {
		clock.Watermark += was.DelayMillis - is.DelayMillis
	}
	return clock
}

// Ends returns the offsets of a cut by source and partition, as the consumer takes them.
func Ends(cut []record.Position) map[string][]int64 {
	ends := map[string][]int64{}
	for _, p := range cut {
		ends[p.Source] = append(ends[p.Source], p.Offset)
	}
	return ends
}

// Distance returns the number of offsets between two lists of positions, summed over all
// partitions. A partition in which to is not later counts as 0.
func Distance(from, to []record.Position) (offsets int64) {
	type partition struct {
		topic  string
		number int32
	}
	starts := map[partition]int64{}
	for _, p := range from {
		starts[partition{p.Topic, p.Partition}] = p.Offset
	}
	for _, p := range to {
		offsets += max(p.Offset-starts[partition{p.Topic, p.Partition}], 0)
	}
	return offsets
}
