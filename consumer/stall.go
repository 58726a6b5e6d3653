package consumer

import (
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
)

// Stall describes why a partition yields no records although the job asks for them. The zero value
// means that nothing holds the partition up.
type Stall struct {
	Since time.Time
	// Err is the last failure to fetch. It is nil if the broker responds without the next record.
	Err error
	// Unserved matters only if Err is nil. It is true if the next record is committed but the
	// broker does not return it, and false if an open transaction hides the record.
	Unserved bool
}

// noteFailure begins or continues a stall. The holder calls it, or the manager if there is no holder.
func (p *partition) noteFailure(err error) {
	s := Stall{Since: time.Now(), Err: err}
	if before := p.stats.stall.Load(); before != nil && before.Err != nil {
		s.Since = before.Since
	}
	p.stats.stall.Store(&s)
}

// noteResponse updates the stall after a response without an error. moved is true if the response
// has advanced the position. A response without progress is a stall if the partition has more:
// records behind an open transaction (hidden), or committed records that the broker did not return
// (unserved).
func (p *partition) noteResponse(got *wire.Fetched, moved bool) {
	hidden := !moved && 0 <= got.LastStable && got.LastStable <= p.next && p.next < got.HighWatermark
	unserved := !moved && p.next < got.LastStable
	// A stall keeps its start time for as long as its cause stays the same.
	if !hidden && !unserved {
		p.stats.stall.Store(nil)
	} else if before := p.stats.stall.Load(); before == nil || before.Err != nil || before.Unserved != unserved {
		p.stats.stall.Store(&Stall{Since: time.Now(), Unserved: unserved})
	}
}

// notePause ends the stall of a partition that is left out of a fetch, because no response will
// come that could end it. The exception is a wait for an open transaction while only backpressure
// leaves the partition out. A busy job is under backpressure all the time, and would otherwise
// never report that wait.
func (p *partition) notePause() {
	s := p.stats.stall.Load()
	if s != nil && (s.Err != nil || s.Unserved || p.flow.stopped()) {
		p.stats.stall.Store(nil)
	}
}

// overdueAfter is how much longer than its wait a fetch may take before it counts as overdue.
const overdueAfter = time.Second

// isOverdue reports whether the response to a fetch is late. That shows a silent broker long before
// the request times out. It may also be a throttle or a slow link. Any goroutine may call it.
func (p *partition) isOverdue() bool {
	due := p.stats.due.Load()
	return due != nil && time.Since(*due) > overdueAfter
}

// noteDue records when the response to a fetch of parts is due. due is nil after the response.
func noteDue(parts []*partition, due *time.Time) {
	for _, p := range parts {
		p.stats.due.Store(due)
	}
}

// stall returns the current stall. A partition that is fetched up to its bound has none. Any
// goroutine may call it.
func (p *partition) stall() Stall {
	s := p.stats.stall.Load()
	switch {
	case s == nil, p.bound.excludes(p.stats.fetched.Load()):
		return Stall{}
	// The job itself is not fetching the partition, because it is paused or its lane is full.
	case s.Err == nil && p.flow.stopped(), s.Unserved && p.lane.Full():
		return Stall{}
	}
	return *s
}
