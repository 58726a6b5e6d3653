package stage

import "github.com/weirstream/weir/topology/verb"

// An edit can add event time to a source or remove it. These methods implement dag.TimeNeutral, by
// which the stages Rows and Merge keep their entries through such an edit.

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
