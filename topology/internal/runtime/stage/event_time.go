package stage

import "github.com/weirstream/weir/topology/verb"

// HasEventTime reports whether the state is that of an input with event time.
func (s *State) HasEventTime() bool { return s.Timed }

// WithEventTime describes the same entries for an input with or without event time.
// It returns nil for the stages that exist only with event time.
func (s *State) WithEventTime(timed bool) verb.State {
	if s.Kind != Rows && s.Kind != Merge {
		return nil
	}

	other := *s
	other.Timed = timed
	return &other
}
