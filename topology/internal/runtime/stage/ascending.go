package stage

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// While a job catches up, a reader with a TTL sorts its input by due time. It must still get the
// changes of each row in order. A table that takes its rows on arrival therefore stores the due
// time of each row's last change, and gives no later change of that row an earlier due time. A
// deleted key is remembered until the watermark has passed that time. rows.ascends is true for such
// a table.

// lastChange is the due time of the last change of a row, if the table has stored one.
type lastChange struct {
	known bool
	due   int64
}

// ascend sets the due time of the change that r causes, so that it is not before that of the row's
// previous change. It does nothing for a record that is due before all event times, such as a
// preloaded row.
func (h *rows) ascend(c *keyed.Call, r *record.Record, s *storedRow) {
	if !h.ascends || c.Time < record.MinTime {
		return
	}
	// The record was waiting when an edit changed where its source takes the event time from, and
	// so were the earlier changes that still wait. Their times cannot be compared with those of new
	// records, and so must not delay later changes; see keyed/carried.go.
	if c.Carried() {
		s.changed = lastChange{}
		return
	}

	due := r.Due()
	// The initial rows of a source without event time are due at record.Initial. That time is meant
	// only for the first row of a key, so a later change of a source's row is due at c.Time
	// instead.
	if h.ofSource && s.changed.known {
		due = c.Time
	}
	switch {
	case s.changed.known:
		due = max(due, s.changed.due)
	// No earlier change is known, but the key may have been deleted and its entry removed when the
	// watermark passed that change. So the new change must not be due before the estimated
	// watermark, if there is one.
	case due != record.Initial:
		due = max(due, c.Estimate())
	}

	s.changed = lastChange{known: true, due: due}
	c.SetDue(due)
}

// remove deletes the entry of a key without a row. It keeps the entry until keptUntil if the table
// still needs it: to reject an older change by its offset (byOffset), or to keep the due times
// ascending. A source with event time needs the former, because its changes come in the order of
// their due times, while the highest offset of a partition must win. The table of a source keeps
// the entry for longer still; see kept_deletions.go.
func (h *rows) remove(c *keyed.Call, s *storedRow) error {
	if !h.byOffset && (!h.ascends || !s.changed.known) {
		return h.drop(c, s)
	}
	s.keptFor = 0
	if err := c.SetTimer(h.keptUntil(s), nil); err != nil {
		return err
	}
	return h.save(c, s)
}

// keptUntil returns the time until which a deleted key is remembered. An older change of the key
// can be due up to the source's disorder after the deletion. The key also stays until the due time
// of its last emitted change.
func (h *rows) keptUntil(s *storedRow) int64 {
	until := s.due + h.disorder
	if s.changed.known {
		return max(until, s.changed.due)
	}
	return until
}
