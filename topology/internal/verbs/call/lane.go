package call

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/remote/service"
)

// A subtask calls its service through several lanes at once. A key always uses the same lane, which
// keeps its records in order. Each lane has a backlog of waiting items and at most one flight: a
// goroutine that makes a call, or probes the service after a failure.

// The pause after a failure doubles from minPause to maxPause.
const minPause, maxPause = 100 * time.Millisecond, 5 * time.Second

// lane sends the items of some key groups, one call at a time. The subtask's goroutine owns it, except
// that the goroutine of a flight owns request.call, reply, err, took, suspect and cleared until it
// sets landed.
type lane struct {
	backlog backlog
	request request
	reply   service.Reply

	// flight is what the lane's goroutine is doing. That goroutine sets err, and then landed.
	flight flight
	landed atomic.Bool
	err    error
	// suspect is true if the call has timed out, and its single event seems to be the cause. The
	// timeout then counts more towards sending that event to on_error; see limits.timedOut.
	suspect bool
	// size is the most events that the throttle allows in the call, and took is the call's
	// duration.
	size int
	took time.Duration
	// doubted becomes true when so many events have failed that the service itself seems broken
	// (see breaker in policy.go). It stays true until a call has no more failed events than accepted
	// ones. The calls in that period may have a control, which is a further call with arguments that
	// are expected to work; see control.go. cleared is true if the control has passed both before
	// and after the current call. The service then works, so the failed events of that call go to
	// on_error even if the breaker would hold them back.
	doubted, cleared bool
	control          control
	// guesses counts how often the lane has picked waiting items for a control; see lane.guess.
	guesses int

	// caller is the lane's handle on the service.Throttle that all lanes share. limits are the
	// lane's own bounds on the next call.
	caller *service.Caller
	limits limits
	// throttled is true if the throttle has kept items of the backlog out of the request. Only then
	// can a later call be larger, so only then may a reply be discarded as described for resampled.
	throttled bool
	// resampled counts the replies in a row that were discarded because most of their events failed
	// and a larger call would tell more; see applyReply.
	resampled int
	// probed is true if a probe, which is a call with no keys, has succeeded since the last
	// failure.
	probed bool
	// pause is the time to wait before the next probe. delay computes it.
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

func newLane(p *pool, caller *service.Caller, batch int, keyed bool) *lane {
	l := &lane{
		backlog: backlog{pool: p}, caller: caller, limits: newLimits(batch),
		delay: backoff.Delay{Min: minPause, Max: maxPause, Jitter: true},
	}
	if keyed {
		l.request.byKey = map[string]int{}
	}
	return l
}

// fly does the I/O of a flight.
func (l *lane) fly(ctx context.Context, client transport, kind flight, pause time.Duration) {
	if kind == calling {
		l.call(ctx, client)
	} else if l.err = sleep.For(ctx, pause); l.err == nil {
		l.err = client.Probe(ctx, l.request.call.Operator)
	}
	l.landed.Store(true)
}

// call sends the request and stores the outcome in l. If the lane has a control, that is sent
// before and after the request, to tell a failure of these events from one of the service.
func (l *lane) call(ctx context.Context, client transport) {
	call := &l.request.call
	l.cleared = l.control != nil && l.control.passes(ctx, client, call, l.size)

	begin := time.Now()
	l.err = client.Do(ctx, call, &l.reply)
	l.took = time.Since(begin)

	l.cleared = l.cleared && l.control.passes(ctx, client, call, l.size)
	l.suspect = l.caller.End(l.request.count, l.took, l.err)
}

// recovered notes a call whose reply is applied.
func (l *lane) recovered() {
	l.retries, l.down, l.resampled = false, false, 0
	l.delay.Reset()
}
