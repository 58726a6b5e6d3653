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

// Horizon returns the greatest time that a further record may have to share a request. first is the
// first event of that request, and Describe must have been called for it. A record after the
// horizon might have to follow a timer or the expiry of the state, which the function cannot notice
// within one request.
func (s *Store) Horizon(first *invoke.Event) int64 {
	horizon := int64(math.MaxInt64)
	if at, ok := s.FirstTimer(); ok && s.spec.Timed {
		horizon = at
	}
	if s.spec.ttlClock() != eventTTL {
		return horizon
	}
	// The state expires a TTL after its last use. The earlier of the stored use and the time of the
	// first event gives a bound that holds whether or not that event renews the TTL.
	used, _ := s.ttlTime(first)
	if first.State != nil && s.entry.clock == eventTTL {
		used = min(used, s.entry.used)
	}
	return min(horizon, used+s.spec.TTL-1)
}

// Continue takes the place of Describe when the effects of an event are applied. It does not check
// the TTL again, because the function has already seen the state. hadState is true if the event had
// state when it was sent. If it is false, the stored state is dropped.
func (s *Store) Continue(e *invoke.Event, hadState bool) {
	if !hadState {
		s.entry.state = nil
	}
	e.State, e.Now = s.entry.state, s.now
}

// RemoveTimer removes a timer from the loaded key once it has fired. The caller has got the timer
// from TakeTimer earlier, but has not saved the key then.
func (s *Store) RemoveTimer(name string) {
	s.entry.timers = slices.DeleteFunc(s.entry.timers, func(t timer) bool { return t.name == name })
}
