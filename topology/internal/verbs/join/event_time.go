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

// WithEventTime returns a copy of s for an input with event time if timed is true, and for one
// without it otherwise. It returns nil if the join cannot switch, because its matches depend on
// event time, or because it has the option final_at (HasDeadline), which ends each row at an event
// time.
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

// RestartTTL returns the migration that moves the start of each row's TTL forward to at, unless it
// is later already. The migration does the same for the records that wait in the queue of package
// keyed. It marks all those rows and records as redated, which means that their time is not that of
// their own record; see pairTime.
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

// RedatesWaitingRecords is a marker method. The code that judges an edit tests for it, to learn
// that the state is that of a join, whose RestartTTL also gives new times to queued records.
// Without it, that code would assume that queued records keep the times of the previous clock.
func (*State) RedatesWaitingRecords() {}

// markRedated returns a copy of an envelope with redatedFlag.
func markRedated(wrapped []byte) []byte {
	return append([]byte{wrapped[0] | redatedFlag}, wrapped[1:]...)
}

func (s *storedRow) isRedated() bool { return len(s.wrapped) > 0 && s.wrapped[0]&redatedFlag != 0 }

// pairTime returns the time of the pair of the new row s with a stored row, normally the later of
// their times.
//
// If the stored row is redated, the result is the time of s. The time of a redated row can be far
// ahead of the records that a lagging job still reads. With that time, the pair would be dated too
// late, or s would seem to have expired before the stored row came, and the match would be lost.
func (s *storedRow) pairTime(stored *storedRow) int64 {
	if stored.isRedated() {
		return s.since
	}
	return max(s.since, stored.since)
}
