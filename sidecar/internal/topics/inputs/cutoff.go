package inputs

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A job that starts in the middle of a topic, or ends before its end, has only a part of the
// records of some windows. The cutoff has the event times that separate those windows from the
// complete ones. This file finds it by reading a sample of the records beside the start and the
// end.

// A sample has the firstSample offsets beside an edge. It grows while it has no event time, up to
// lastSample offsets.
const firstSample, sampleGrowth, lastSample = 1000, 16, 256_000

// Part is a source of a plan, with the part of its topic that the job reads.
type Part struct {
	Plan *topology.Plan
	// Source is an index into Plan.Sources.
	Source int
	// Starts has the offsets at which the job begins to read. A partition without one starts at its
	// beginning.
	Starts []record.Position
	// Ends has the end offset of each partition in a bounded run.
	Ends []int64
}

// Cutoff returns the event times at which the input is incomplete. It samples the last records
// before the start and the first ones after the end. If a partition has lost its earlier records,
// or none of them has an event time, it samples the first records from the start on.
//
// In the result, Skipped is the latest time of a record before the start, and windows up to that
// time are not written. Missed is the latest time at which further records may be missing, and
// Beyond is the earliest time of a record after the end. Windows up to Missed, and from Beyond on,
// are written, but reported as incomplete.
func Cutoff(ctx context.Context, client *scan.Client, in Part) (cutoff.Cutoff, error) {
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()

	c := cutoff.None()
	topic, err := client.Describe(ctx, in.Plan.Sources[in.Source].Topic)
	if err != nil {
		return c, err
	}

	s := sampler{client: client, topic: topic}
	if s.times, err = newTimeReader(in.Plan, in.Source); err != nil {
		return c, err
	}

	// A skipped record may have a time far in the future. If that became Skipped, the job would
	// write no windows until then. So Skipped is capped at the present, and a later time only
	// counts as Missed.
	present := time.Now().Add(in.Plan.Sources[in.Source].Time.ClockTolerance()).UnixMilli()

	before, within, after := in.split(topic)
	err = s.sample(ctx, before, tail, func(partition int32, t int64) {
		c.Skipped = max(c.Skipped, min(t, present))
		if t > present {
			c.Missed = max(c.Missed, t)
		}
		// A time was found before the start, so this partition needs no second sample.
		within[partition] = scan.Span{}
	})
	if err != nil {
		return c, err
	}

	// In the remaining partitions, records precede the start, or did so, but their times are
	// unknown. They are assumed to be no later than the first record that the job will read.
	seen := map[int32]bool{}
	err = s.sample(ctx, within, head, func(partition int32, t int64) {
		if !seen[partition] {
			seen[partition] = true
			c.Missed = max(c.Missed, t)
		}
	})
	if err != nil {
		return c, err
	}

	err = s.sample(ctx, after, head, func(_ int32, t int64) { c.Beyond = min(c.Beyond, t) })
	return c, err
}

// split returns, by partition, the offsets before the start, from the start on, and after the end.
// The second span is empty unless earlier records are deleted, or too many to be sampled.
func (in Part) split(topic *scan.Topic) (before, within, after []scan.Span) {
	starts := map[int]int64{}
	for _, p := range in.Starts {
		// A position in an earlier topic of the same name does not count.
		if p.Source == in.Plan.Sources[in.Source].Name && p.Topic == topic.Name && !topic.ID.Replaces(p.TopicID) {
			starts[int(p.Partition)] = p.Offset
		}
	}

	n := len(topic.Spans)
	before, within, after = make([]scan.Span, n), make([]scan.Span, n), make([]scan.Span, n)
	for p, log := range topic.Spans {
		start := min(max(starts[p], log.From), log.To)
		before[p] = scan.Span{From: log.From, To: start}
		if log.From > 0 || start > lastSample {
			within[p] = scan.Span{From: start, To: log.To}
		}
		if p < len(in.Ends) && in.Ends[p] < log.To {
			after[p] = scan.Span{From: max(in.Ends[p], log.From), To: log.To}
		}
	}
	return before, within, after
}

// edge returns up to n offsets at one end of a span.
type edge func(s scan.Span, n int64) scan.Span

func head(s scan.Span, n int64) scan.Span { return scan.Span{From: s.From, To: min(s.To, s.From+n)} }
func tail(s scan.Span, n int64) scan.Span { return scan.Span{From: max(s.From, s.To-n), To: s.To} }

// sampler reads the event times of a topic.
type sampler struct {
	client *scan.Client
	topic  *scan.Topic
	times  *timeReader
}

// sample calls visit with the event times at one edge of each span, in the order of their offsets.
func (s *sampler) sample(ctx context.Context, spans []scan.Span, at edge, visit func(partition int32, t int64)) error {
	return s.sampleRecords(ctx, spans, at, func(r *scan.Record, t int64) { visit(r.Partition, t) })
}

// sampleRecords calls visit with the records at one edge of each span, and their event times. It
// leaves out records without a time. A partition whose sample has no time at all is read again with
// a larger sample, up to lastSample offsets.
func (s *sampler) sampleRecords(
	ctx context.Context, spans []scan.Span, at edge, visit func(r *scan.Record, t int64),
) error {
	open := slices.Clone(spans)

	for size := int64(firstSample); size <= lastSample; size *= sampleGrowth {
		samples := make([]scan.Span, len(open))
		for p, span := range open {
			samples[p] = at(span, size)
		}

		err := s.client.Each(ctx, s.topic, samples, func(r *scan.Record) error {
			t, err := s.times.read(ctx, r)
			if t != record.NoTime {
				open[r.Partition] = scan.Span{}
				visit(r, t)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
