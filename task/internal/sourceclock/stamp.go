package sourceclock

import "github.com/weirstream/weir/record"

// report is what a source counts about the times of its records.
type report struct {
	behind Histogram
}

// stamp gives r its due time and advances the clock.
func (p *partition) stamp(r *record.Record, hasTime bool) {
	s := p.source
	if !hasTime && p.clock.Greatest != record.NoTime {
		r.Timestamp = p.clock.Greatest
	}
	switch {
	case s.time.Preload && r.Offset < p.clock.InitialEnd:
		r.Stamp = s.initial
	case s.table && !hasTime && p.clock.Greatest == record.NoTime:
		// The Kafka timestamp may be later than the event times that follow, whose rows must stay.
		r.Stamp = &record.Stamp{Due: max(p.clock.Watermark, record.Beginning+1)}
	case r.Timestamp < p.clock.Watermark:
		r.Stamp = &record.Stamp{Due: p.clock.Watermark}
		if p.clock.Greatest == record.NoTime || p.clock.Watermark > p.clock.Greatest-s.disorder {
			s.raised++
		}
	}
	if hasTime {
		p.observe(r.Timestamp)
		s.report.behind.add(p.clock.Greatest - r.Timestamp)
	}
}
