package call

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/backoff"
	"github.com/weirstream/weir/internal/service"
	"github.com/weirstream/weir/internal/sleep"
)

// The pause after a failure doubles from minPause to maxPause.
const minPause, maxPause = 100 * time.Millisecond, 5 * time.Second

// lane sends the items of some key groups, one call at a time. The subtask's goroutine owns it, except
// that the goroutine of a flight has request.call, reply, err and took until it sets landed.
type lane struct {
	backlog backlog
	request request
	reply   service.Reply

	flight flight
	landed atomic.Bool
	err    error
	took   time.Duration

	limits limits
	// probed is true if a call with no keys has succeeded since the last failure.
	probed bool
	// pause comes before the next probe.
	pause time.Duration
	delay backoff.Delay
	// retries is true if the previous call has failed, and down is true if that counts as an outage.
	retries, down bool
	// changed is true if the state or the backlog has changed during the current poll.
	changed bool
}

// flight tells what the goroutine of a lane does.
type flight uint8

const (
	idle flight = iota
	probing
	calling
)

func newLane(p *pool, batch int, keyed bool) *lane {
	l := &lane{backlog: backlog{pool: p}, limits: newLimits(batch), delay: backoff.Delay{Min: minPause, Max: maxPause, Jitter: true}}
	if keyed {
		l.request.byKey = map[string]int{}
	}
	return l
}

// fly does the I/O of a flight.
func (l *lane) fly(ctx context.Context, client *service.Client, kind flight, pause time.Duration) {
	if kind == calling {
		begin := time.Now()
		l.err = client.Do(ctx, &l.request.call, &l.reply)
		l.took = time.Since(begin)
	} else if l.err = sleep.For(ctx, pause); l.err == nil {
		l.err = client.Probe(ctx, l.request.call.Operator)
	}
	l.landed.Store(true)
}

// recovered notes a call whose reply is applied.
func (l *lane) recovered() {
	l.retries, l.down = false, false
	l.delay.Reset()
}
