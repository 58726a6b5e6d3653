package over

import (
	"slices"
	"time"

	"github.com/weirstream/weir/topology/verb"
)

// An edit may give the input event time or take it away. These methods tell the restore what that
// means for the stored state. They implement dag.TimeNeutral and inspect.TTLRestarter.

// HasEventTime reports whether the state is that of an input with event time.
func (s *State) HasEventTime() bool { return s.Timed }

// MeasuresTime reports whether a TTL or a frame compares stored times with new ones.
func (s *State) MeasuresTime() bool { return s.TTL > 0 || s.hasTimeFrame() }

func (s *State) hasTimeFrame() bool {
	return slices.ContainsFunc(s.Calls, func(c Call) bool { return c.Range && c.Size > 0 })
}

// WithEventTime describes the same entries for an input with or without event time.
func (s *State) WithEventTime(timed bool) verb.State {
	other := *s
	other.Timed = timed
	return &other
}

// RestartTTL returns the migration after which each key counts as used at the given time or later.
// The restore applies it if Kafka timestamps replace the event times, because stored keys with old
// event times would otherwise expire at once.
//
// The migration is zero without a TTL. It is also zero if a frame is a range with a duration,
// because the results then depend on the stored times themselves.
func (s *State) RestartTTL(at time.Time) verb.Migration {
	if s.TTL == 0 || s.hasTimeFrame() {
		return verb.Migration{}
	}

	return verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) {
		if e.Table != headTable {
			return e.Value, true, nil
		}
		h, err := s.head(e.Value)
		h.time, h.written = max(h.time, at.UnixMilli()), 0
		return h.append(nil), true, err
	}}
}
