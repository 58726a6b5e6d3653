package inputs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A replay lacks the records that Kafka has deleted, and those before the start of a source. This
// file estimates the latest event time that those records can have. Results after that time are
// complete.

// Missing describes the records of a partition before its start. The times are Kafka timestamps if
// the source has no event time. They are record.NoTime if there is no such record.
type Missing struct {
	// First is the first offset that Kafka has, and Start the first that is read.
	First, Start int64
	// Dated is the offset of the first remaining record from which a time could be read. It is set
	// only if Kafka has deleted records, so that First is above 0.
	Dated int64
	// Deleted is the latest time that a record before First can have. It is estimated from the first
	// records that remain.
	Deleted int64
	// Skipped is the latest time of the last records between First and Start.
	Skipped int64
}

// punctual is how far a live record may be behind its Kafka timestamp, beyond the disorder.
const punctual = time.Minute

// MissingBefore returns an entry for each partition of plan.Sources[source]. starts has the offset
// at which reading begins in each partition. It estimates the times of deleted records from the
// first records that remain, and reads the last records before each start. If no remaining record
// tells a time, the deleted ones may be as late as the present.
func MissingBefore(
	ctx context.Context, client *scan.Client, plan *topology.Plan, source int, starts []int64,
) ([]Missing, error) {
	topic, err := client.Describe(ctx, plan.Sources[source].Topic)
	if err != nil {
		return nil, err
	}
	s, timing := sampler{client: client, topic: topic}, new(topology.Timing)
	if plan.Sources[source].Time.IsEventTime() {
		timing = plan.Sources[source].Time
		if s.times, err = newTimeReader(plan, source); err != nil {
			return nil, err
		}
	}

	// No estimate goes beyond the present, so that a record with a wrong clock cannot put it in the
	// future.
	present := time.Now().Add(timing.ClockTolerance()).UnixMilli()
	list := make([]Missing, min(len(starts), len(topic.Spans)))
	trimmed, skipped := make([]scan.Span, len(topic.Spans)), make([]scan.Span, len(topic.Spans))
	for p, log := range topic.Spans[:len(list)] {
		list[p] = Missing{First: log.From, Start: max(starts[p], log.From), Deleted: record.NoTime, Skipped: record.NoTime}
		skipped[p] = scan.Span{From: log.From, To: list[p].Start}
		if log.From > 0 {
			trimmed[p], list[p].Deleted = log, present
		}
	}

	heads := map[int32][]dated{}
	err = s.sampleRecords(ctx, trimmed, head, func(r *scan.Record, t int64) {
		if heads[r.Partition] == nil {
			list[r.Partition].Dated = r.Offset
		}
		heads[r.Partition] = append(heads[r.Partition], dated{event: t, written: r.Timestamp.UnixMilli()})
	})
	if err != nil {
		return nil, err
	}
	for p, records := range heads {
		list[p].Deleted = min(present, latestBefore(records, timing.Disorder))
	}
	return list, s.sample(ctx, skipped, tail, func(p int32, t int64) {
		list[p].Skipped = max(list[p].Skipped, min(t, present))
	})
}

// dated has the event time and the Kafka timestamp of a record.
type dated struct{ event, written int64 }

// latestBefore estimates the latest event time of the deleted records, in milliseconds, from the
// first records that remain. The estimate is the time of the very first one plus the allowed
// disorder. But that record may itself be late, which would make the estimate too early. So two
// other times can replace its time:
//
//   - The result of usualStart, if that is much later.
//   - The first record's Kafka timestamp, if that is later and most records are live, which means
//     written soon after their event time. The deleted records are then probably live too.
func latestBefore(records []dated, disorder time.Duration) int64 {
	tolerance := (disorder + punctual).Milliseconds()
	latest := records[0].event
	if usual := usualStart(records); usual-latest > tolerance {
		latest = usual
	}

	lags := func(r dated) bool { return r.written-r.event > tolerance }
	if live := slices.DeleteFunc(slices.Clone(records), lags); 2*len(live) > len(records) {
		latest = max(latest, records[0].written)
	}
	return latest + disorder.Milliseconds()
}

// recordsPerOutlier sets how many wrong times usualStart tolerates at the start of a sample: one for
// each 50 records. The price is that its result is the time of a record about 1/50 into the sample.
// In a partition with few records, that can be well after the first one.
const recordsPerOutlier = 50

// usualStart returns the median event time of the first few records. Neither a late record nor one
// from a fast clock decides it.
func usualStart(records []dated) int64 {
	outliers := len(records) / recordsPerOutlier
	first := slices.Clone(records[:2*outliers+1])
	slices.SortFunc(first, func(a, b dated) int { return cmp.Compare(a.event, b.event) })
	return first[outliers].event
}
