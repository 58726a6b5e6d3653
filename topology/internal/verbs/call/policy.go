package call

// This file decides what follows a failed call. It does no I/O.

const (
	// maxStrikes is how often an event must fail in a call of its own before it goes to on_error.
	maxStrikes = 3
	// outageEvents is the number of failed events in a row that count as an outage of the service.
	outageEvents = 10
)

// limits bound the next call of a lane. They shrink after failures until the call has only the event
// that causes them.
type limits struct {
	// batch is the configured limit. entries and events are the current ones.
	batch, entries, events int
	// suspects is the number of events of the last failed call that have not succeeded since.
	suspects int
	// strikes counts the failures of the lane's first event on its own.
	strikes int
}

func newLimits(batch int) limits { return limits{batch: batch, entries: batch, events: batch} }

// failed halves a call of the given size, first by entries and then by events. It reports whether
// the call has a single event that has failed often enough.
func (l *limits) failed(entries, events int) (isolated bool) {
	l.suspects, l.entries, l.events = events, (entries+1)/2, events
	if events > 1 {
		if l.strikes = 0; entries == 1 {
			l.events = (events + 1) / 2
		}
		return false
	}
	l.strikes++
	return l.strikes >= maxStrikes
}

// succeeded doubles the limits once no suspect is left, unless the call was so slow that twice its
// size might time out.
func (l *limits) succeeded(events int, slow bool) {
	l.strikes, l.suspects = 0, max(l.suspects-events, 0)
	if l.suspects == 0 && !slow {
		l.entries, l.events = min(2*l.entries, l.batch), min(2*l.events, l.batch)
	}
}

// breaker keeps a broken release of the service from sending a whole topic to on_error. It numbers
// the calls of all lanes in the order in which they start.
type breaker struct {
	// blamed counts the events that have gone to on_error since the service last handled one.
	blamed int
	// started is the number of the last call, and proof that of the newest one with a handled event.
	started, proof uint64
}

// start returns the number of a new call.
func (b *breaker) start() uint64 {
	b.started++
	return b.started
}

// handled notes that the service has handled an event of a call.
func (b *breaker) handled(call uint64) { b.blamed, b.proof = 0, max(b.proof, call) }

// blame reports whether the failed events of a call without any handled event may go to on_error.
// *refused belongs to the lane, and is 0 unless blame has refused the lane's previous call. A call
// that has started and succeeded since then shows that the service works, however many events fail.
func (b *breaker) blame(events int, refused *uint64) bool {
	if b.blamed+events >= outageEvents && (*refused == 0 || b.proof <= *refused) {
		*refused = b.started
		return false
	}
	b.blamed, *refused = b.blamed+events, 0
	return true
}
