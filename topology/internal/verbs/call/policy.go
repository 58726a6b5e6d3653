package call

// This file decides what follows a failed call. It does no I/O.

const (
	// maxStrikes is how often an event must fail in a call of its own before it goes to on_error.
	// Each such failure is called a strike.
	maxStrikes = 3
	// outageEvents is the number of failed events in a row that count as an outage of the service.
	outageEvents = 10
	// maxResamples limits how often a call is repeated because most of its events have failed while
	// the throttle kept it small. The throttle lets calls grow, and a larger call tells better
	// whether the service is broken or only a few events are bad.
	maxResamples = 8
)

// blame is how much a failed call counts against its event, if it has only one.
type blame int

const (
	// noBlame is for a failure that the load or the service explains.
	noBlame blame = 0
	// someBlame is for a timeout of a call that had one event and was the only call in flight,
	// while other events time out too. The service is probably stuck, but several poison events
	// look the same, and they must not block it for ever.
	someBlame blame = 1
	// fullBlame is for a failure that only the event explains. It is one strike, and weighs as much
	// as four of someBlame.
	fullBlame blame = 4
)

// limits bound the next call of a lane. They shrink after failures until the call has only the event
// that causes them.
type limits struct {
	// batch is the configured limit of events in a call. entries and events are the current limits
	// of keys and of events.
	batch, entries, events int
	// suspects is the number of events of the last failed call that have not succeeded since.
	suspects int
	// failures counts the failures of the lane's first event on its own, and blame is their sum.
	failures int
	blame    blame
	// alone is true if that event has timed out. No other call of this instance to the service may
	// then be in flight during its calls, so that load cannot explain another timeout.
	alone bool
}

func newLimits(batch int) limits { return limits{batch: batch, entries: batch, events: batch} }

// failed halves the limits after a call has failed, in search of the event that is the cause. The
// arguments are the numbers of keys and events in that call. The keys are halved first, and the
// events once a single key is left. A call with one event adds b to that event's blame instead.
// failed reports whether the event has then failed often enough to go to on_error.
func (l *limits) failed(entries, events int, b blame) (isolated bool) {
	l.suspects, l.entries, l.events = events, (entries+1)/2, events
	if events > 1 {
		l.failures, l.blame = 0, 0
		if entries == 1 {
			l.events = (events + 1) / 2
		}
		return false
	}
	l.failures, l.blame = l.failures+1, l.blame+b
	return b != noBlame && l.blame >= maxStrikes*fullBlame
}

// timedOut halves the size of calls after a timeout, and reports whether the call has a single
// event that has failed often enough. The timeout counts against the event only if the call was the
// only one in flight. The service may also still be working on other calls that have timed out
// earlier, which would explain the timeout. suspect is true if there are none.
func (l *limits) timedOut(entries, events int, suspect bool) (isolated bool) {
	b := noBlame
	if l.alone && suspect {
		b = fullBlame
	} else if l.alone {
		b = someBlame
	}
	l.alone = events == 1
	return l.failed(entries, events, b)
}

// succeeded doubles the limits once no suspect is left.
func (l *limits) succeeded(events int) {
	l.failures, l.blame, l.alone, l.suspects = 0, 0, false, max(l.suspects-events, 0)
	if l.suspects == 0 {
		l.entries, l.events = min(2*l.entries, l.batch), min(2*l.events, l.batch)
	}
}

// tally counts the events of a call, for the breaker. An event that the service has rejected on
// purpose is in neither count. It is no failure, but no sign of health either: a broken version of
// the service may still reject invalid input correctly, and fail on all valid input.
type tally struct {
	// failed counts the events that were found to make calls fail (see limits.failed), or for which
	// the service has reported an unexpected error of its handler. accepted counts those that it
	// has not rejected.
	failed, accepted int
}

// breaker keeps a broken release of the service from sending a whole topic to on_error. Once failed
// events outnumber accepted ones by outageEvents, it refuses further failures, and the lane treats
// them as an outage. All lanes of a dispatcher share it.
type breaker struct {
	// excess is the number by which failed events outnumber accepted ones, since the last call that had
	// only accepted ones. So a release that still works for a few events is an outage too.
	excess int
}

// allows reports whether the failed events of a call may go to on_error.
func (b *breaker) allows(t tally) bool {
	return t.failed == 0 || b.excess+t.failed-t.accepted < outageEvents
}

// note counts a call whose events are finished.
func (b *breaker) note(t tally) {
	b.excess = max(b.excess+t.failed-t.accepted, 0)
	if t.failed == 0 && t.accepted > 0 {
		b.excess = 0
	}
}
