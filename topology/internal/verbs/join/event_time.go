package join

import "github.com/weirstream/weir/topology/verb"

// HasEventTime reports whether the state is that of an input with event time.
func (s *State) HasEventTime() bool { return s.Ordered }

// WithEventTime describes the same entries for an input with or without event time.
// It returns nil if the matches or the final rows of the join depend on event time.
func (s *State) WithEventTime(timed bool) verb.State {
	if s.Kind == interval || s.Kind == asOf || s.Kind == rowsAsOf || s.HasDeadline() {
		return nil
	}

	other := *s
	other.Ordered = timed
	return &other
}

// IgnoresClock reports whether only a TTL compares a stored time with that of a new record.
func (s *State) IgnoresClock() bool { return s.Kind == regular }
