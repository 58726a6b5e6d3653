package join

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
)

// The interval of a record ends with the last event time that it can match. A record that is behind
// the watermark is late if that interval, or the window that final_at names, has closed.
//
// Even if its interval is open, a record behind the watermark may have missed a match that has
// already left the state. An outer join would then wrongly emit one of the two as unmatched, so
// there the record counts as late too. If the join emits the unmatched records of the other side,
// on_late applies at once. If it emits only those of the record's own side, on_late applies when
// the record has found no match, in place of its unmatched result.
//
// These rules read only the times of the records, so the order of arrival changes no result.
//
// In the code, c.Time is the due time of a record, and r.Timestamp is its event time. The record is
// behind the watermark if c.Time is the later one. Its interval ends waitOf(side) milliseconds after
// its event time. h.window is nil without final_at.

// hasClosed reports whether r is behind the watermark, and due after the end of its interval.
func (h *intervalJoin) hasClosed(c *keyed.Call, r *record.Record) bool {
	return c.Time > r.Timestamp && c.Time > r.Timestamp+h.waitOf(r.Side)
}

// mayMissMatches reports whether a match of r may have left the state before r was due. That can
// happen if r is behind the watermark. With final_at, it is ruled out: admit has checked that the
// window of r is open, and an open window has all its rows.
func (h *intervalJoin) mayMissMatches(r *record.Record, due int64) bool {
	return due > r.Timestamp && h.window == nil
}

// lateOnArrival reports whether r, whose join key is not null, is late before it looks for matches.
// Either its interval has closed, or a record that it should have matched may already have been
// emitted as unmatched. standsAlone(side, 0) tells whether the join emits a record of that side
// that has 0 matches.
func (h *intervalJoin) lateOnArrival(c *keyed.Call, r *record.Record) bool {
	return h.hasClosed(c, r) || h.mayMissMatches(r, c.Time) && h.standsAlone(1-r.Side, 0)
}

// inTime reports whether r and a stored record within its bounds meet. The interval of the record
// that is due first must be open when the other is due. If they are due together, both must be open.
func (h *intervalJoin) inTime(c *keyed.Call, r *record.Record, other keyed.Times) bool {
	due, otherDue := max(c.Time, r.Timestamp), max(other.Due, other.Event)
	return (due > otherDue || r.Timestamp+h.waitOf(r.Side) >= otherDue) &&
		(otherDue > due || other.Event+h.waitOf(1-r.Side) >= due)
}

// emitDelayed emits a pair whose stored record was behind the watermark, and is due later than the
// current record. That happens only in an inner join that works on arrival, because other joins
// handle records in the order of their due times. The pair gets the due time and the source of the
// stored record, as if that had come second. The source matters because its on_late applies if the
// pair is late downstream.
func (h *intervalJoin) emitDelayed(c *keyed.Call, stored []byte, timestamp int64, pair [2]half) error {
	w, err := readWaiting(bytes.Clone(stored), c.Key, h.ctx.Sources)
	if err != nil {
		return err
	}

	due := w.record.Due()
	w.record.Group, w.record.Timestamp = c.Group, timestamp
	value, err := h.rowOrReject(c, &w.record, pair)
	if value != nil {
		c.EmitDue(&w.record, value, due)
	}
	return err
}

// admit applies on_late if r is late, and reports whether r can have a result. A late record still
// meets the stored records, unless its window has closed, its key matches nothing, or the intervals
// of all its possible matches have closed too. A resumed call has been admitted before.
func (h *intervalJoin) admit(c *keyed.Call, r *record.Record, e *envelope) (bool, error) {
	if c.Time <= r.Timestamp || c.Cursor != nil {
		return true, nil
	}

	late := h.unwrapping(h.ctx.Late)
	last, err := h.lastOfWindow(r, e.own())
	if err != nil {
		return false, err
	}
	if cause := expiry.Late(r, last); cause != nil {
		return false, step.Fatal(late(r, cause))
	}

	matchable := !e.nullKey && !e.nullPart
	switch {
	// The interval of r has closed, and r can match nothing. Either its key is null or contains a
	// null, or the intervals of all possible matches have closed too. The last of those ends
	// Upper-Lower milliseconds after the event time of r.
	case h.hasClosed(c, r) && (!matchable || c.Time > r.Timestamp+h.Upper-h.Lower):
		return false, h.late(r)
	case !matchable:
	case h.lateOnArrival(c, r):
		return true, step.Fatal(late(r, &partlyLateError{time: r.Timestamp, watermark: c.Time}))
	case h.mayMissMatches(r, c.Time):
		h.ctx.Notices.Add(notice.DelayedJoined, 1)
		h.ctx.Notices.Miss(notice.DelayedJoined, r.Source, r.Timestamp, c.Time)
	}
	return true, nil
}

// lastOfWindow returns the last due time that final_at allows for r.
func (h *intervalJoin) lastOfWindow(r *record.Record, own half) (int64, error) {
	if h.window == nil {
		return record.EndOfTime, nil
	}

	var pair [2]half
	pair[r.Side] = own
	h.show(r, pair)
	return h.window.Last(&h.result)
}

// partlyLateError is the cause for on_late of a record that can still match some records.
type partlyLateError struct{ time, watermark int64 }

// Error implements error.
func (e *partlyLateError) Error() string {
	return fmt.Sprintf("the record is late: its event time is %s, and the watermark of its partition was %s, "+
		"so it has met only the records that were still waiting", eventtime.Format(e.time), eventtime.Format(e.watermark))
}
