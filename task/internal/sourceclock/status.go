package sourceclock

import "time"

// BehindBounds are the upper bounds of the buckets of a Histogram, in milliseconds.
func BehindBounds() [buckets]int64 {
	return [buckets]int64{0, 100, 1000, 5000, 10_000, 30_000, 60_000, 600_000, 3_600_000, 86_400_000}
}

const buckets = 10

// Histogram counts how far records lie behind the greatest event time of their partition.
type Histogram struct {
	// Counts has a count for each of BehindBounds, and a last one for the rest. It is not cumulative.
	Counts [buckets + 1]int64
	// Sum and Most are in milliseconds.
	Sum  float64
	Most int64
}

// add counts a record that is the given number of milliseconds behind.
func (h *Histogram) add(behind int64) {
	i := 0
	if behind > 0 {
		for bounds := BehindBounds(); i < buckets && behind > bounds[i]; {
			i++
		}
		h.Sum, h.Most = h.Sum+float64(behind), max(h.Most, behind)
	}
	h.Counts[i]++
}

// SourceStatus describes a source with event time, or a table, in one subtask.
type SourceStatus struct {
	// Source is the index of the source in the plan.
	Source     int
	Partitions []PartitionStatus
	// Raised counts the records that were late only because idleness had raised the watermark.
	Raised int64
	Behind Histogram
}

// PartitionStatus describes the clock of one partition. Times may be record.NoTime or record.EndOfTime.
type PartitionStatus struct {
	Partition           int32
	Watermark, Greatest int64
	// CaughtUp is true if the partition is read to its end. Idle is true if it has had no record
	// for the idle period. Paused is true if it is not read for now, because its watermark is too
	// far beyond those of other partitions. Loading is true while it belongs to a table that must
	// be read further before the streams may go on.
	CaughtUp, Idle, Paused, Loading bool
}

// publish calls Publish at most twice in c.tick, the interval of the periodic calls of Update.
func (c *Clock) publish(now time.Time) {
	if now.Sub(c.published) >= c.tick/2 {
		c.published = now
		c.Publish()
	}
}

// Publish takes a snapshot of the sources and their partitions, which Status returns from then on.
func (c *Clock) Publish() {
	var all []SourceStatus
	for i := range c.sources {
		s := &c.sources[i]
		if !s.timed() && !s.table {
			continue
		}
		status := SourceStatus{Source: i, Raised: s.raised, Behind: s.report.behind}
		for _, p := range c.partitions {
			if p.source == s {
				status.Partitions = append(status.Partitions, PartitionStatus{
					Partition: p.at.Partition, Watermark: p.watermark(), Greatest: p.clock.Greatest,
					CaughtUp: !p.caughtUp.IsZero(), Idle: p.idle, Paused: p.paused, Loading: p.loading(),
				})
			}
		}
		all = append(all, status)
	}
	c.status.Store(&all)
}

// Status returns a recent picture of the clock. Any goroutine may call it.
func (c *Clock) Status() []SourceStatus {
	if s := c.status.Load(); s != nil {
		return *s
	}
	return nil
}
