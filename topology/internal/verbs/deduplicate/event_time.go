package deduplicate

import (
	"time"

	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/verb"
)

// An edit can give the input an event time, take it away, or compute it differently. The methods in
// this file let a restore continue from the stored keys then.

// HasEventTime reports whether the state is that of an input with event time.
func (s *State) HasEventTime() bool { return s.Timed }

// WithEventTime describes the same entries for an input with or without event time.
func (s *State) WithEventTime(timed bool) verb.State {
	other := *s
	other.Timed = timed
	return &other
}

// RestartTTL returns the migration that raises the stored time of each key to the given time, if it
// is earlier. The stored times came from the previous clock, and could make keys expire at once.
func (*State) RestartTTL(at time.Time) verb.Migration { return expiry.RaiseTimes(passedTable, at) }
