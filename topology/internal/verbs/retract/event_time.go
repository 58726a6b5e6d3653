package retract

import "github.com/weirstream/weir/topology/verb"

// An edit may give the input event time or take it away. These methods tell the restore what that
// means for the stored state.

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
