package sourceclock

import (
	"time"

	"github.com/weirstream/weir/internal/fifo"
	"github.com/weirstream/weir/record"
)

// partition is the clock of one partition.
type partition struct {
	at     record.SourcePartition
	source *source
	clock  record.Clock
	// offset is the next one to read, and -1 while the consumer does not know where to start.
	offset int64
	// delivered is when the partition last had records, or when the attempt began.
	delivered time.Time
	// caughtUp is the last result of Input.CaughtUp.
	caughtUp time.Time
	// finished is true once a bounded input is read to its end.
	idle, paused, finished bool
	// ahead lists what was read beyond the job's lowest watermark, and aheadBytes is its size.
	ahead      fifo.Queue[span]
	aheadBytes int64
}

// span is a run of batches, with the partition's watermark after the last one.
type span struct{ watermark, bytes int64 }

// loading reports whether the partition belongs to a table whose initial content is not read yet.
func (p *partition) loading() bool {
	return p.source.loads && (!p.clock.Measured || p.offset < p.clock.InitialEnd)
}

// watermark returns the time that the partition reports.
func (p *partition) watermark() int64 {
	switch {
	case p.source.time == nil || p.finished:
		return record.EndOfTime
	case !p.source.time.Preload:
		return p.clock.Watermark
	case p.loading():
		return record.NoTime
	}
	return max(p.clock.Watermark, record.Beginning+1)
}

// observe advances the clock by an event time.
func (p *partition) observe(t int64) {
	if t > p.clock.Greatest {
		p.clock.Greatest, p.clock.Watermark = t, max(p.clock.Watermark, t-p.source.disorder)
	}
}

// checkIdle raises the watermark of an idle partition. greatest is the job's greatest event time.
// The time of the fetch serves as the wall clock, because a record may have been written since.
func (p *partition) checkIdle(greatest int64) {
	t := p.source.time
	if p.idle = t != nil && t.Idle > 0 && !p.caughtUp.IsZero() && p.caughtUp.Sub(p.delivered) >= t.Idle; !p.idle {
		return
	}
	reached := p.caughtUp.UnixMilli()
	if !t.FollowClock {
		reached = min(reached, greatest)
	}
	if reached != record.NoTime {
		p.clock.Watermark = max(p.clock.Watermark, reached-t.Idle.Milliseconds()-p.source.disorder)
	}
}

// spansPerBudget bounds the length of partition.ahead.
const spansPerBudget = 64

// count notes a batch that was read.
func (p *partition) count(bytes, budget int64) {
	p.aheadBytes += bytes
	if spans := p.ahead.All(); len(spans) > 0 && spans[len(spans)-1].bytes < budget/spansPerBudget {
		last := &spans[len(spans)-1]
		*last = span{p.watermark(), last.bytes + bytes}
		return
	}
	p.ahead.Push(span{p.watermark(), bytes})
}

// tooFarAhead reports whether the partition should pause. job.Time is the job's lowest
// watermark. A stream also pauses while a table loads, because a join would buffer it.
func (p *partition) tooFarAhead(job record.Watermark, budget int64) bool {
	waits := job.Loading && !p.source.table
	for first, ok := p.ahead.First(); ok && !waits && (!p.source.timed() || first.watermark <= job.Time); first, ok = p.ahead.First() {
		p.ahead.Pop()
		p.aheadBytes -= first.bytes
	}
	return p.aheadBytes > budget
}
