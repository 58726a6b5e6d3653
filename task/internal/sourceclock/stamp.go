package sourceclock

import (
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
)

// Timed steps sort records by their due time. That is normally the event time, and the record then
// needs no stamp. This file stamps the exceptions: a record behind the watermark of its partition
// is due at that watermark, and the initial rows of a table are due before all other records. It
// also counts why records were behind, for the notices of the job.

// report is what a source counts about the times of its records.
type report struct {
	// behind counts how far the records were behind the greatest event time of their partition.
	behind Histogram
	// The other fields are set by Clock.ReportTo. histories is indexed by the number of the partition.
	counters  *notice.Counters
	histories []history
	now       func() time.Time
}

// history has the facts about one partition that explain why a record is behind its watermark.
type history struct {
	// start is the watermark at the start of the attempt. added is true if no checkpoint had it.
	start int64
	added bool
	// last is the last record that was ahead of its Kafka timestamp. greatest is the last such
	// record that raised the greatest event time.
	last, greatest aheadRecord
}

// aheadRecord is a record whose event time is lead milliseconds after its Kafka timestamp.
type aheadRecord struct{ offset, time, lead int64 }

// ReportTo makes the clock count the causes of delays. It must be called before the first Update.
func (c *Clock) ReportTo(registry *notice.Registry) {
	for i := range c.sources {
		r, planned := &c.sources[i].report, &c.opts.Plan.Sources[i]
		r.counters, r.histories, r.now = registry.Of(planned.Name), make([]history, len(planned.Owner)), c.opts.Now
	}
	for _, p := range c.partitions {
		*p.history() = history{start: p.clock.Watermark, added: !p.clock.Timed}
	}
}

// history returns the history of the partition. It returns a throwaway value if ReportTo was not
// called, or if the plan does not know the partition.
func (p *partition) history() *history {
	if all := p.source.report.histories; int(p.at.Partition) < len(all) {
		return &all[p.at.Partition]
	}
	return new(history)
}

// Early implements topology.OperatorContext.Early for the batch of the last Read. It is called
// before Stamp for a record whose event time is ahead of its Kafka timestamp, while r still has
// that timestamp.
func (c *Clock) Early(r *record.Record, eventTime int64) {
	c.current.future.lastAheadOffset, c.current.future.lastAheadKafkaTime = r.Offset, r.Timestamp
	h := c.current.history()
	h.last = (aheadRecord{r.Offset, eventTime, eventTime - r.Timestamp})
	if eventTime > c.current.clock.Greatest {
		h.greatest = h.last
	}
}

// stamp gives r its due time and advances the clock. hasTime is false for a record without a valid
// event time, such as a tombstone. Otherwise r.Timestamp is the event time.
func (p *partition) stamp(r *record.Record, hasTime bool) {
	if !hasTime {
		p.stampUntimed(r)
		return
	}

	s := p.source
	if p.onKafkaTime {
		p.compareClocks(r)
	}
	if p.future.stored != nil {
		p.resolveDoubt(r.Timestamp)
	}

	switch {
	case p.isInitial(r):
		r.Stamp = s.initial
	case r.Timestamp < p.clock.Watermark:
		r.Stamp = &record.Stamp{Due: p.clock.Watermark}
		// The partition's own records cannot have raised the watermark this far.
		if p.clock.Greatest == record.NoTime || p.clock.Watermark > p.clock.Greatest-s.disorder {
			s.raised++
		}
		if s.report.counters != nil {
			p.countDelay(r)
		}
	}

	if t := p.believed(r); t != record.NoTime {
		p.observe(t)
		lag := max(p.clock.Greatest-r.Timestamp, 0)
		s.report.behind.add(lag)
		if lag > s.disorder+slightDisorder {
			p.noteUnsorted(r.Offset, lag)
		}
	} else if s.time.KeepsInvalid {
		p.replaceFuture(r)
	}
}

// stampUntimed gives a record without an event time the time of its partition.
func (p *partition) stampUntimed(r *record.Record) {
	s, isFirst := p.source, p.clock.Greatest == record.NoTime
	if !isFirst {
		r.Timestamp = p.clock.Greatest
	}

	// Such a record is no tombstone, and reaches a step with a TTL.
	countsForTTL := r.Value != nil && s.backlogGroup != nil
	switch {
	case p.isInitial(r):
		r.Stamp = s.initial
	case s.table && isFirst:
		// The Kafka timestamp may be later than the event times that follow, whose rows must stay.
		r.Stamp = &record.Stamp{Due: max(p.clock.Watermark, record.Beginning+1)}
	case countsForTTL && p.clock.Watermark == record.NoTime:
		// The Kafka timestamp may be later than the event times that follow. A step that sorts places the record.
		r.Stamp = &record.Stamp{Due: noRecords}
	case countsForTTL && isFirst:
		r.Stamp = &record.Stamp{Due: p.clock.Watermark + s.disorder}
	case r.Timestamp < p.clock.Watermark:
		r.Stamp = &record.Stamp{Due: p.clock.Watermark}
	}
}

// isInitial reports whether r belongs to the rows that a table loads before all other records.
func (p *partition) isInitial(r *record.Record) bool {
	return p.source.time.Preload && r.Offset < p.clock.InitialEnd
}

// replaceFuture gives a record beyond time.ahead, which the partition does not follow, the time of the
// partition. With its own time, it would end the TTL of its key.
func (p *partition) replaceFuture(r *record.Record) {
	leads := p.clock.Greatest != record.NoTime && r.Timestamp > p.clock.Greatest
	if !leads || r.Timestamp-p.writtenAt(r) <= p.source.time.Ahead.Milliseconds() {
		return
	}

	if counters := p.source.report.counters; counters.Count(notice.TimeReplaced) {
		counters.Keep(notice.TimeReplaced, notice.Example{Source: p.at.Source, Partition: p.at.Partition, Offset: r.Offset})
	}
	p.stampUntimed(r)
}

// countDelay counts why r is behind the watermark.
func (p *partition) countDelay(r *record.Record) {
	counters := p.source.report.counters
	cause, millis, offset := p.explainDelay(r)
	counters.Measure(cause, millis)
	if counters.Count(cause) {
		example := notice.Example{Source: p.at.Source, Partition: p.at.Partition, Offset: offset}
		if offset < 0 {
			example.Source = notice.NoSource
		}
		counters.Keep(cause, example)
	}
}

// explainDelay returns why r is behind the watermark, and by how much. For a fast clock, millis is how
// fast it is. offset is that of the record to look at, or -1 if that is unknown.
func (p *partition) explainDelay(r *record.Record) (_ notice.Cause, millis, offset int64) {
	h, greatest := p.history(), p.clock.Greatest
	if greatest != record.NoTime && r.Timestamp < greatest-p.source.disorder {
		if lead, offset := p.fastClock(r); lead > 0 {
			return notice.FastClock, lead, offset
		}
		return notice.Disorder, greatest - r.Timestamp, r.Offset
	}
	// r is in order in its partition. So idleness has raised the watermark since the start of the
	// attempt, or the partition has started with it, as an added or as a restored one.
	cause := notice.Restored
	if p.clock.Watermark != h.start && p.source.time.Idle > 0 {
		cause = notice.Idleness
	} else if h.added {
		cause = notice.Added
	}
	return cause, p.clock.Watermark - r.Timestamp, r.Offset
}

// fastClock returns how far the partition's greatest event time lay in the future, if r is delayed only
// by that. Otherwise lead is 0. Records whose clocks are fast by the same amount are merely out of order.
func (p *partition) fastClock(r *record.Record) (lead, offset int64) {
	s, h, greatest := p.source, p.history(), p.clock.Greatest
	if fast := h.greatest; fast.lead > 0 && fast.time == greatest {
		corrected := r.Timestamp
		if h.last.offset == r.Offset {
			corrected -= h.last.lead
		}
		if corrected < greatest-fast.lead-s.disorder {
			return 0, -1
		}
		return fast.lead, fast.offset
	}
	// After a restart, and without time.from, only the wall clock shows that a time lies in the future.
	if now := s.report.now().UnixMilli(); greatest-now > s.time.ClockTolerance().Milliseconds() && r.Timestamp <= now {
		return greatest - now, -1
	}
	return 0, -1
}
