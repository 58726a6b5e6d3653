package window

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// sessions is the handler of session windows. Records arrive by due time, so a key has at most one
// open session. The session has one timer, which is set again if it fires before the session's end.
// Sessions have no window numbers, so a session's cell is stored as the pane (0, 0) of its key.
type sessions struct {
	store
	// bounds has the start and the end of each key's open session. The end is the time of its last
	// record plus the gap.
	bounds verb.Table
	// provisional is true if each record emits the row of its session, and the close emits nothing.
	provisional bool
	// upcoming collects the keys of the cells that Ahead prefetches.
	upcoming tables.Keys
}

func newSessions(s store, o Options) (*sessions, error) {
	s.gap = o.Gap
	bounds, err := s.ctx.Table(sessionsTable)
	return &sessions{store: s, bounds: bounds, provisional: o.Provisional}, err
}

// Ahead implements step.Ahead. It prefetches the bounds of the sessions, and their cells too if the
// state often misses the cache.
func (h *sessions) Ahead(records []record.Record) int {
	n := h.bounds.Warm(records, h.ctx.Group)
	if tables.Fetching(h.bounds) {
		for i := range records[:n] {
			if r := &records[i]; r.Key != nil {
				h.choose(&keyed.Call{Key: r.Key, Group: h.ctx.Group(r)}, 0, 0)
				h.upcoming.Add(h.pane.Group, h.key)
			}
		}
		h.upcoming.Warm(h.cells)
	}
	return n
}

// Record implements keyed.Handler.
func (h *sessions) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}

	// c.Time is the record's due time. It equals the event time, or is later if the record was behind
	// the watermark. Should it be earlier, the record counts at its due time, so a session never ends
	// more than one gap after the time up to which the key has been processed.
	t := min(r.Timestamp, c.Time)
	if late, err := h.isLate(c, t); err != nil {
		return err
	} else if late {
		return step.Fatal(h.ctx.Late(r, &lateError{time: r.Timestamp, watermark: c.Time}))
	}
	if err := h.contents.Read(c, r); err != nil {
		return err
	}
	if h.provisional {
		if err := h.admitProvisional(c, 0, 0); err != nil {
			return err
		}
	}
	start, end, err := h.extend(c, t)
	if err != nil {
		return err
	}
	// Count the record if its session will not be emitted, because the session might have included
	// a record that the source has skipped. Such a record could be up to one gap before start.
	h.noteCut(start - h.gap)
	h.choose(c, 0, 0)
	if _, err := h.add(h.key); err != nil || !h.provisional {
		return err
	}
	return h.emitProvisional(c, r, start, end)
}

// isLate reports whether a record with the event time t is late. It is if a session of that record
// alone would have closed by now, and the record is also more than the gap before the start of the
// key's open session, if there is one.
func (h *sessions) isLate(c *keyed.Call, t int64) (bool, error) {
	if t+h.gap >= c.Time {
		return false, nil
	}

	stored, found, err := h.bounds.Get(c.Group, c.Key)
	if err != nil || !found {
		return true, step.Fatal(err)
	}
	start, _, err := readBounds(stored)
	return t+h.gap < start, err
}

// extend adds the time t to the session of the key, and returns its bounds.
func (h *sessions) extend(c *keyed.Call, t int64) (start, end int64, err error) {
	stored, found, err := h.bounds.Upsert(c.Group, c.Key, boundsSize)
	if err != nil {
		return 0, 0, step.Fatal(err)
	}
	start, end = t, t+h.gap
	if found {
		start, end, err = readBounds(stored)
		start, end = min(start, t), max(end, t+h.gap)
	} else {
		err = c.SetTimer(end, nil)
	}
	if err == nil {
		binary.BigEndian.PutUint64(stored, uint64(start))
		binary.BigEndian.PutUint64(stored[numberSize:], uint64(end))
	}
	return start, end, err
}

// Timer implements keyed.Handler. It fires after the records of its millisecond, so a record that is
// exactly the gap after the last one has extended the session by then.
func (h *sessions) Timer(c *keyed.Call, _ []byte) error {
	stored, _, err := h.bounds.Get(c.Group, c.Key)
	if err != nil {
		return step.Fatal(err)
	}
	start, end, err := readBounds(stored)
	if err != nil {
		return err
	}
	if end > c.Time {
		return c.SetTimer(end, nil)
	}
	if err := h.bounds.Delete(c.Group, c.Key); err != nil {
		return step.Fatal(err)
	}
	h.choose(c, 0, 0)
	if err := h.remove(!h.provisional); err != nil || h.provisional {
		return err
	}
	return h.emit(c, start, end, end)
}
