package managed

import (
	"math"
	"slices"

	"github.com/weirstream/weir/topology/invoke"
)

// A caller can send several events of a key to the function in one request, and apply their effects
// when the reply comes. It then loads the key twice: once to describe the events, and once to apply
// the effects. This file tells which events may share a request, and lets the second pass continue
// where the first has ended.

// FirstTimer returns the time of the loaded key's first timer, and reports whether it has one.
func (s *Store) FirstTimer() (at int64, ok bool) {
	if len(s.entry.timers) == 0 {
		return 0, false
	}
	return s.entry.timers[0].at, true
}

// Horizon returns the latest time of a record that may still be added to a request. first is the
// first event of that request, and Describe must have been called for it. Before a later record, an
// event-time timer might have to fire or the state might have to expire. Neither can happen in the
// middle of a request, so such a record must wait for the next one.
func (s *Store) Horizon(first *invoke.Event) int64 {
	horizon := int64(math.MaxInt64)
	if at, ok := s.FirstTimer(); ok && s.spec.Timed {
		horizon = at
	}
	if s.spec.ttlClock() != eventTTL {
		return horizon
	}
	// The state expires one TTL after its last use. That is the stored time entry.used, or the time
	// of the first event if that event renews the TTL. The earlier of the two is safe in both
	// cases. entry.used does not count if the key has no state, or if it was measured on another
	// clock before an edit. At used+TTL the state has already expired, hence the -1.
	used, _ := s.ttlTime(first)
	if first.State != nil && s.entry.clock == eventTTL {
		used = min(used, s.entry.used)
	}
	return min(horizon, used+s.spec.TTL-1)
}

// Continue takes the place of Describe when the effects of an event are applied. It does not check
// the TTL again, because the function has already seen the state. hadState is true if the event had
// state when it was sent. If it is false, any stored state had expired by then. The first pass
// dropped that state only in memory, so Continue drops it again.
func (s *Store) Continue(e *invoke.Event, hadState bool) {
	if !hadState {
		s.entry.state = nil
	}
	e.State, e.Now = s.entry.state, s.now
}

// RemoveTimer removes a timer from the loaded key once the function has handled it. TakeTimer
// removed the timer in the first pass, but the key was not saved, so loading the key again has
// brought the timer back.
func (s *Store) RemoveTimer(name string) {
	s.entry.timers = slices.DeleteFunc(s.entry.timers, func(t timer) bool { return t.name == name })
}
