package service

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"
)

// grantTime is how long a Caller has to use its turn, which is the permission for one call. A
// subtask under backpressure starts no call, and without a limit its unused turn would block other
// callers.
const grantTime = 100 * time.Millisecond

// Throttle adapts the calls of one instance to what a service can handle. It limits their number and
// their size, and gives waiting callers their turns in order. It is safe for concurrent use.
type Throttle struct {
	mu struct {
		sync.Mutex // also guards the fields of the callers
		load       load
		// busy counts the callers that have a turn. alone is true if one of them excludes all others.
		busy  int
		alone bool
		queue []*Caller
	}
}

// NewThrottle returns a Throttle for up to maxCalls calls of up to batch events each.
func NewThrottle(timeout time.Duration, maxCalls, batch int) *Throttle {
	t := new(Throttle)
	t.mu.load = newLoad(cmp.Or(timeout, DefaultTimeout), maxCalls, batch)
	return t
}

// Caller makes one call at a time through a Throttle.
type Caller struct {
	throttle *Throttle
	// wake tells the caller's owner that it has been granted a turn.
	wake  func()
	state callerState
	// alone is true if the caller has queued for a call that excludes all others.
	alone bool
	// ticket records the state of the load when the current call began; see load.go.
	ticket ticket
	// expiry ends a turn that is granted and not used.
	expiry *time.Timer
	// load.abandoned is the number of events in calls that have timed out, on which the service may
	// still be working. own counts this caller's timeouts in a row, with no timeout of another caller
	// and no reset of load.abandoned in between. ownAt is load.timeouts after the last of them. If
	// own equals load.abandoned, all abandoned work consists of this caller's calls of one event
	// each.
	own, ownAt int
}

// callerState tells where a Caller is. A resting caller wants no turn, and a queued one waits for
// one. A granted caller has a turn and was woken, but has not repeated Begin yet. A calling one is
// between Begin and End.
type callerState uint8

const (
	resting callerState = iota
	queued
	granted
	calling
)

// NewCaller returns a Caller. The Throttle calls wake, which must not block, when a Begin that has
// failed is worth repeating.
func (t *Throttle) NewCaller(wake func()) *Caller { return &Caller{throttle: t, wake: wake} }

// Begin reports whether a call may start now, and returns the most events that it may have. If it
// may, the caller must later call End or Cancel. If not, the caller is queued, and should repeat
// Begin when it is woken. With alone, no other call is in flight during this one.
func (c *Caller) Begin(alone bool) (events int, ok bool) {
	t := c.throttle
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case c.state == granted:
		c.expiry.Stop()
	case c.state != resting:
		return 0, false
	case len(t.mu.queue) == 0 && t.admits(alone):
		t.mu.busy, t.mu.alone = t.mu.busy+1, alone
	default:
		c.state, c.alone, t.mu.queue = queued, alone, append(t.mu.queue, c)
		return 0, false
	}
	c.state, c.ticket = calling, t.mu.load.begin()
	return t.mu.load.size, true
}

// End ends a call with the given number of events, for which the Client has returned err. It
// reports whether the call has timed out with a single event, while the service could not be busy
// with other calls that had timed out, except for this caller's own calls of one event. The event
// is then a likelier cause than overload.
func (c *Caller) End(events int, took time.Duration, err error) (suspect bool) {
	t := c.throttle
	t.mu.Lock()
	defer t.mu.Unlock()
	l := &t.mu.load
	s := sample{ticket: c.ticket, events: events, took: took, busy: t.mu.busy, waiting: len(t.mu.queue)}
	if failure, ok := errors.AsType[*Error](err); ok && failure.TimedOut {
		if l.abandoned == 0 || c.ownAt != l.timeouts {
			c.own = 0
		}
		l.timedOut(s)
		c.own, c.ownAt = c.own+1, l.timeouts
		suspect = c.own == l.abandoned
	} else if err == nil {
		l.replied(s)
	}
	t.release(c)
	return suspect
}

// Cancel gives up the caller's turn, or its place in line.
func (c *Caller) Cancel() {
	c.throttle.mu.Lock()
	defer c.throttle.mu.Unlock()
	c.throttle.release(c)
}

// Excuse tells the Throttle that one event has caused the recent timeouts, and that the event is
// gone. The load was not at fault then, so Excuse lifts the ceiling, which after a timeout keeps
// the load below its former level.
func (t *Throttle) Excuse() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.load.ceiling, t.mu.load.abandoned = ceiling{}, 0
}

// admits reports whether another call may start. A call that must run alone needs an idle service,
// and keeps all others out.
func (t *Throttle) admits(alone bool) bool {
	return t.mu.busy == 0 || !alone && !t.mu.alone && t.mu.busy < t.mu.load.calls
}

// release makes c rest, and grants the turns that are free then.
func (t *Throttle) release(c *Caller) {
	switch c.state {
	case resting:
	case queued:
		t.mu.queue = slices.DeleteFunc(t.mu.queue, func(other *Caller) bool { return other == c })
	case granted:
		c.expiry.Stop()
		fallthrough
	case calling:
		t.mu.busy, t.mu.alone = t.mu.busy-1, false
	}
	c.state = resting
	for len(t.mu.queue) > 0 && t.admits(t.mu.queue[0].alone) {
		next := t.mu.queue[0]
		t.mu.queue = slices.Delete(t.mu.queue, 0, 1)
		t.grant(next)
	}
}

// grant reserves a turn for c and wakes it. The turn goes to the next caller unless c begins its
// call within grantTime. The lock is held.
func (t *Throttle) grant(c *Caller) {
	t.mu.busy, t.mu.alone, c.state = t.mu.busy+1, c.alone, granted
	var expiry *time.Timer
	expiry = time.AfterFunc(grantTime, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		// The timer may have fired just before it was stopped, and c may have a later turn by then.
		if c.state == granted && c.expiry == expiry {
			t.release(c)
		}
	})
	c.expiry = expiry
	c.wake()
}
