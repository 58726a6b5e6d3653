package over

import (
	"slices"

	"github.com/weirstream/weir/topology/verb"
)

// HasEventTime reports whether the state is that of an input with event time.
func (s *State) HasEventTime() bool { return s.Timed }

// WithEventTime describes the same entries for an input with or without event time.
// It returns nil if a TTL or a frame measures that time.
func (s *State) WithEventTime(timed bool) verb.State {
	if s.TTL > 0 || slices.ContainsFunc(s.Calls, func(c Call) bool { return c.Range && c.Size > 0 }) {
		return nil
	}

	other := *s
	other.Timed = timed
	return &other
}
