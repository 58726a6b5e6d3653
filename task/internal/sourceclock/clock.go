// Package sourceclock computes the watermarks of the partitions that one subtask reads.
//
// The watermark of a partition is its greatest event time minus the disorder, so it depends only on
// the records before it. Idleness can raise it. A partition pauses once it has read a budget of bytes
// beyond the job's lowest watermark. An idle partition makes nobody pause, because its watermark may
// be following the others.
package sourceclock

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Input is what the clock needs of the consumer. The subtask's goroutine calls it between batches.
type Input interface {
	// CaughtUp returns the time at which a recent fetch was sent that found the end of the partition,
	// if all records before that end have been polled. It returns zero if there is lag or an open
	// transaction, or if no recent fetch has succeeded.
	CaughtUp(at record.SourcePartition) time.Time
	// End returns the last stable offset of the partition. It is known once a batch has been polled.
	End(at record.SourcePartition) (offset int64, known bool)
	// Pause stops or resumes the delivery of a partition's batches. Other partitions continue.
	Pause(at record.SourcePartition, paused bool)
}

// Options are what a Clock is built from.
type Options struct {
	Plan    *topology.Plan
	Subtask int
	// Stored are the positions of the whole job in the restored checkpoint.
	Stored []record.Position
	// Start are the positions at which the subtask's partitions start.
	Start map[record.SourcePartition]record.Position
	Input Input
	Now   func() time.Time
	// Budget is the number of bytes that a partition may read ahead of the others.
	Budget int64
}

// Clock belongs to the goroutine of its subtask, except for Status.
type Clock struct {
	opts    Options
	sources []source
	// partitions are those of the subtask, and current is that of the batch being processed.
	partitions []*partition
	byAt       map[record.SourcePartition]*partition
	current    *partition
	// own is the result of Job.
	own record.Watermark
	// tick is the longest time between two calls of Update.
	tick time.Duration
	// bounded is true if the input ends; see Bound.
	bounded   bool
	published time.Time
	status    atomic.Pointer[[]SourceStatus]
}

// source is what the partitions of one source share.
type source struct {
	name string
	// time is nil for a source without a watermark.
	time     *topology.Timing
	disorder int64
	// loads is true for a table whose initial content others wait for.
	table, loads bool
	// meetsAll is true if each other source with event time feeds an operator together with this one.
	// Only then does a partition without lag make others pause: it holds their results back anyway.
	meetsAll bool
	// initial is the stamp of preloaded rows.
	initial   *record.Stamp
	watermark record.Watermark
	// raised counts the records that idleness has delayed.
	raised int64
	report report
}

// timed reports whether the source has event time.
func (s *source) timed() bool { return s.time.IsEventTime() }

// Needed reports whether a plan has a source with a clock.
func Needed(plan *topology.Plan) bool {
	for _, s := range plan.Sources {
		if s.Time != nil || s.Table {
			return true
		}
	}
	return false
}

// New returns the clock of a subtask.
func New(o Options) *Clock {
	c := &Clock{opts: o, sources: make([]source, len(o.Plan.Sources)), byAt: map[record.SourcePartition]*partition{}, tick: time.Second}
	stored := newStoredClocks(o.Stored)
	for i, planned := range o.Plan.Sources {
		s := &c.sources[i]
		*s = source{name: planned.Name, time: planned.Time, table: planned.Table, initial: &record.Stamp{Due: record.Beginning}}
		if s.loads = s.table && (!s.timed() || s.time.Preload); s.time != nil {
			s.disorder = s.time.Disorder.Milliseconds()
		}
		s.meetsAll = meetsAll(o.Plan, i)
		if s.timed() || s.loads {
			c.tick = min(c.tick, 100*time.Millisecond)
		}
		for number, owner := range planned.Owner {
			if int(owner) == o.Subtask {
				c.add(record.SourcePartition{Source: int32(i), Partition: int32(number)}, stored.of(s, int32(number)))
			}
		}
	}
	return c
}

func (c *Clock) add(at record.SourcePartition, clock record.Clock) *partition {
	p := &partition{at: at, source: &c.sources[at.Source], clock: clock, offset: -1, delivered: c.opts.Now()}
	if start, ok := c.opts.Start[at]; ok {
		p.offset = start.Offset
	}
	c.partitions, c.byAt[at] = append(c.partitions, p), p
	return p
}

// AddedPartitionError ends an attempt that meets a new partition of a source with event time. The
// next attempt plans with it, and starts it at the watermark that the last checkpoint has.
type AddedPartitionError struct {
	Source    string
	Partition int32
}

// Error names the partition.
func (e *AddedPartitionError) Error() string {
	return fmt.Sprintf("source %s has the new partition %d, which needs a new attempt because the source has event time", e.Source, e.Partition)
}

// Read must be called with each batch of a source, before its records are processed.
func (c *Clock) Read(b *record.Batch) error {
	p := c.byAt[b.At]
	if s := &c.sources[b.At.Source]; p == nil && s.timed() {
		return &AddedPartitionError{Source: s.name, Partition: b.At.Partition}
	} else if p == nil {
		p = c.add(b.At, record.Clock{Watermark: record.NoTime, Greatest: record.NoTime, Measured: true})
	}
	c.measure(p)
	if c.current, p.offset = p, b.Next; len(b.Records) == 0 {
		return nil
	}
	t := p.source.time
	if t != nil && t.Estimated && !slices.ContainsFunc(b.Records, func(r record.Record) bool { return r.Timestamp >= 0 }) {
		return nil // records without a timestamp do not keep a partition from becoming idle
	}
	if p.delivered = c.opts.Now(); t != nil && t.Estimated {
		latest := p.delivered.Add(t.Ahead).UnixMilli()
		for i := range b.Records {
			if at := b.Records[i].Timestamp; at >= 0 && at <= latest {
				p.observe(at)
			}
		}
	}
	return nil
}

// Stamp implements topology.OperatorContext.Stamp for the batch of the last Read.
func (c *Clock) Stamp(r *record.Record, hasTime bool) { c.current.stamp(r, hasTime) }

// Done must be called when the batch of the last Read is processed. bytes is its size.
func (c *Clock) Done(bytes int) { c.current.count(int64(bytes), c.opts.Budget) }

// measure notes the end of a table's partition when it first becomes known.
func (c *Clock) measure(p *partition) {
	if p.source.table && !p.clock.Measured {
		if end, known := c.opts.Input.End(p.at); known {
			p.clock.InitialEnd, p.clock.Measured = end, true
		}
	}
}

// Bound declares that no record will be added to the input. A partition that is read to its end then
// has an infinite watermark, and none is idle before that.
func (c *Clock) Bound() { c.bounded = true }

// Update recomputes the watermarks and pauses or resumes partitions. others is the minimum of what
// Job returns in the other subtasks. Update returns when it must be called again at the latest.
func (c *Clock) Update(others record.Watermark) time.Time {
	c.own = record.LastWatermark()
	for _, p := range c.partitions {
		if p.source.timed() {
			c.own.Greatest = max(c.own.Greatest, p.clock.Greatest)
		}
	}
	for i := range c.sources {
		c.sources[i].watermark = record.LastWatermark()
	}
	for _, p := range c.partitions {
		c.update(p, max(c.own.Greatest, others.Greatest))
	}
	job := c.own.Min(others)
	for _, p := range c.partitions {
		if paused := p.tooFarAhead(job, c.opts.Budget); paused != p.paused {
			p.paused = paused
			c.opts.Input.Pause(p.at, paused)
		}
	}
	now := c.opts.Now()
	c.publish(now)
	return now.Add(c.tick)
}

func (c *Clock) update(p *partition, greatest int64) {
	s := p.source
	if s.time == nil && !s.table {
		return
	}
	c.measure(p)
	if p.caughtUp = c.opts.Input.CaughtUp(p.at); !p.caughtUp.IsZero() && p.clock.Measured {
		p.offset = max(p.offset, p.clock.InitialEnd) // also if the topic was recreated, or never had a record
	}
	if c.bounded {
		p.finished = p.finished || !p.caughtUp.IsZero()
	} else {
		p.checkIdle(greatest)
	}
	w := record.Watermark{Time: p.watermark(), Loading: p.loading(), Greatest: record.NoTime}
	if p.finished && s.timed() { // periodic timers end at the greatest event time of a bounded input
		w.Greatest = p.clock.Greatest
	}
	if s.watermark = s.watermark.Min(w); !s.timed() || p.idle || !s.meetsAll && !p.caughtUp.IsZero() {
		w.Time = record.EndOfTime
	}
	c.own = c.own.Min(w)
}

// Watermark returns the minimum over the subtask's partitions of a source, as of the last Update.
func (c *Clock) Watermark(source int) record.Watermark { return c.sources[source].watermark }

// Job returns what the other subtasks need to know, as of the last Update. Time is the lowest
// watermark of the partitions that others wait for. Unlike a real watermark, it can fall.
func (c *Clock) Job() record.Watermark { return c.own }

// Stored returns what a checkpoint keeps of a partition.
func (c *Clock) Stored(at record.SourcePartition) (clock record.Clock) {
	p := c.byAt[at]
	if p != nil && p.source.table {
		clock.Measured, clock.InitialEnd = p.clock.Measured, p.clock.InitialEnd
	}
	if p != nil && p.source.timed() {
		clock.Timed, clock.Watermark, clock.Greatest = true, p.clock.Watermark, p.clock.Greatest
	}
	return clock
}
