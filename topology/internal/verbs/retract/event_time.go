package retract

import "github.com/weirstream/weir/topology/verb"

// HasEventTime reports whether the state is that of an input with event time.
func (s *State) HasEventTime() bool { return s.Timed }

// WithEventTime describes the same entries for an input with or without event time.
// It returns nil if final_at measures that time.
func (s *State) WithEventTime(timed bool) verb.State {
	if s.HasDeadline() {
		return nil
	}

	other := *s
	other.Timed = timed
	return &other
}

// IgnoresClock reports whether only a TTL compares a stored time with that of a new record.
func (*State) IgnoresClock() bool { return true }
