package managed

import (
	"math"
	"slices"

	"github.com/weirstream/weir/topology/invoke"
)

// This file serves a caller that sends several events of a key at once, and applies the effects later.

// FirstTimer returns the time of the loaded key's first timer, and reports whether it has one.
func (s *Store) FirstTimer() (at int64, ok bool) {
	if len(s.entry.timers) == 0 {
		return 0, false
	}
	return s.entry.timers[0].at, true
}

// Horizon returns the greatest time of a record that may be invoked together with first, to which
// Describe was applied. A later record might have to follow a timer or the expiry of the state.
func (s *Store) Horizon(first *invoke.Event) int64 {
	horizon := int64(math.MaxInt64)
	if at, ok := s.FirstTimer(); ok && s.spec.Timed {
		horizon = at
	}
	if s.spec.ttlClock() != eventTTL {
		return horizon
	}
	used, _ := s.ttlTime(first)
	if first.State != nil && s.entry.clock == eventTTL {
		used = min(used, s.entry.used)
	}
	return min(horizon, used+s.spec.TTL-1)
}

// Continue sets the state and the clock of an event that was described earlier. The state has
// expired only if it had expired then, which hadState tells.
func (s *Store) Continue(e *invoke.Event, hadState bool) {
	if !hadState {
		s.entry.state = nil
	}
	e.State, e.Now = s.entry.state, s.now
}

// RemoveTimer removes the timer of the loaded key that TakeTimer has returned for an earlier Load.
func (s *Store) RemoveTimer(name string) {
	s.entry.timers = slices.DeleteFunc(s.entry.timers, func(t timer) bool { return t.name == name })
}
