package join

import (
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// An edit can give the inputs of a join an event time, take it away, or compute it differently.
// This file tells whether the stored state can continue then, and restarts the TTLs of the stored
// rows, whose times came from the previous clock.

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

// IgnoresClock reports whether the matches are independent of the times of the rows, apart from
// their TTL. That holds for a regular join, so its stored rows stay usable with another clock.
func (s *State) IgnoresClock() bool { return s.Kind == regular }

// RestartTTL returns the migration after which the TTL of each row begins at the given time or later.
// It covers the records that wait in the join.
func (s *State) RestartTTL(at time.Time) verb.Migration {
	if !s.HasTTL() {
		return verb.Migration{}
	}

	waiting := keyed.Rewrite(func(r *record.Record) ([]byte, error) {
		if _, err := open(r); err != nil {
			return nil, err
		}
		return markRedated(r.Value), nil
	})
	stored := func(e btree.Entry) ([]byte, error) {
		var row storedRow
		if err := row.read(e, nil); err != nil {
			return nil, err
		}
		row.since, row.wrapped = max(row.since, at.UnixMilli()), markRedated(row.wrapped)
		return row.append(nil), nil
	}
	return waiting.Redate(at.UnixMilli(), func(e verb.Entry) ([]byte, error) {
		if e.Table != storedTable {
			return e.Value, nil
		}
		return btree.RewriteEntries(e.Value, stored)
	})
}

// RedatesWaitingRecords marks a state whose RestartTTL also covers the records that wait.
func (*State) RedatesWaitingRecords() {}

// markRedated returns a copy of an envelope with redatedFlag.
func markRedated(wrapped []byte) []byte {
	return append([]byte{wrapped[0] | redatedFlag}, wrapped[1:]...)
}

func (s *storedRow) isRedated() bool { return len(s.wrapped) > 0 && s.wrapped[0]&redatedFlag != 0 }

// pairTime returns the time of the pair of a new row with a stored one, normally the later of their
// times. A redated row, whose time RestartTTL has moved, counts as the earlier one, because a job
// that lags has yet to reach that time.
func (s *storedRow) pairTime(stored *storedRow) int64 {
	if stored.isRedated() {
		return s.since
	}
	return max(s.since, stored.since)
}
