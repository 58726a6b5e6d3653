package deduplicate

import (
	"time"

	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/verb"
)

// HasEventTime reports whether the state is that of an input with event time.
func (s *State) HasEventTime() bool { return s.Timed }

// WithEventTime describes the same entries for an input with or without event time.
func (s *State) WithEventTime(timed bool) verb.State {
	other := *s
	other.Timed = timed
	return &other
}

// RestartTTL returns the migration after which each key has passed at the given time or later.
func (*State) RestartTTL(at time.Time) verb.Migration { return expiry.RaiseTimes(passedTable, at) }
