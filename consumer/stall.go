package consumer

import (
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
)

// Stall describes why a partition yields no records although the job asks for them. The zero value
// means that nothing holds the partition up.
type Stall struct {
	Since time.Time
	// Err is the last failure to fetch. It is nil if an open transaction hides the next record.
	Err error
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
// has advanced the position.
func (p *partition) noteResponse(got *wire.Fetched, moved bool) {
	hidden := !moved && 0 <= got.LastStable && got.LastStable <= p.next && p.next < got.HighWatermark
	if !hidden {
		p.stats.stall.Store(nil)
	} else if before := p.stats.stall.Load(); before == nil || before.Err != nil {
		p.stats.stall.Store(&Stall{Since: time.Now()})
	}
}

// stall returns the current stall. Any goroutine may call it.
func (p *partition) stall() Stall {
	if s := p.stats.stall.Load(); s != nil && !p.bound.excludes(p.stats.fetched.Load()) {
		return *s
	}
	return Stall{}
}
