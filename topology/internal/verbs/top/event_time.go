package top

import "github.com/weirstream/weir/topology/verb"

// An edit may give the input event time or take it away. These methods tell the restore what that
// means for the stored state.

// HasEventTime reports whether the state is that of an input with event time.
func (s *State) HasEventTime() bool { return s.Timed }

// WithEventTime describes the same entries for an input with or without event time.
// It returns nil if windows or final_at measure that time.
func (s *State) WithEventTime(timed bool) verb.State {
	if s.Window != nil || s.HasDeadline() {
		return nil
	}

	other := *s
	other.Timed = timed
	return &other
}
