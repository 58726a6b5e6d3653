package over

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
)

// A record's row may depend on later records. lead needs one of the following records. A range
// includes all records of the same time, so it is known only when the last of them has come. Such
// records wait here, in their order. A record is settled once it has the results of its ranges.

// waitingRoom has the records that wait for lead, or for the other records of their time.
type waitingRoom struct {
	list
	// waiter is the decoded entry that load has last read, and that store writes.
	waiter
	encoded []byte
}

func (w *waitingRoom) load(c *keyed.Call, n int64) error {
	stored, err := w.get(c, 0, n)
	if err != nil {
		return err
	}
	return w.decode(stored)
}

func (w *waitingRoom) store(c *keyed.Call, n int64) error {
	w.encoded = w.append(w.encoded[:0])
	return w.put(c, 0, n, w.encoded)
}

// wait stores r with the results so far. settled is true if they include the ranges. cause is the
// error of those results, or nil. With an error, r goes to on_error, but an empty entry is still
// stored, so that the offsets of lead count that record. The first unsettled record sets a timer,
// which fires after all records of its time and settles them.
func (h *handler) wait(c *keyed.Call, r *record.Record, settled bool, cause error) error {
	w := &h.waiting
	copy(w.results, h.results)
	h.buf = c.Origin(h.buf[:0])
	size := len(h.buf)
	if cause == nil {
		h.buf = keyed.AppendRecord(h.buf, r, h.ctx.Sources)
	} else if err := h.reject(r, cause); err != nil {
		return err
	}
	w.origin, w.stored = h.buf[:size], h.buf[size:]
	if err := w.store(c, h.head.waiting.end); err != nil {
		return err
	}
	h.head.waiting.end++
	if settled {
		h.head.settled++
	} else if h.head.settled == h.head.waiting.end-1 {
		if err := c.SetTimer(c.Time, peersTag); err != nil {
			return err
		}
	}
	if h.isReady(h.ahead) { // one new record can make at most one waiting record ready
		return h.emitFirst(c)
	}
	return nil
}

// supplyLead gives the argument of call i to the record that waits for it. Call i is a lead, so
// that is the record Offset places before the current one. The first records of a key have no such
// predecessor.
func (h *handler) supplyLead(c *keyed.Call, i int) error {
	n := h.head.waiting.end - h.calls[i].Offset
	if n < h.head.waiting.first {
		return nil
	}
	if err := h.waiting.load(c, n); err != nil {
		return err
	}
	h.waiting.results[i] = h.arguments[i]
	return h.waiting.store(c, n)
}

// isReady reports whether the first waiting record is settled, and enough records follow it. ahead
// is the number of following records that it needs for lead.
func (h *handler) isReady(ahead int64) bool {
	return h.head.waiting.first < h.head.settled && h.head.waiting.len() > ahead
}

// release emits the rows that are ready. closed is true if the key gets no further record of its
// last time, so that the remaining records can be settled. It returns errYield if the call has done
// its share of work. ahead is the number of records that must follow a row. It is 0 when the key is
// removed.
func (h *handler) release(c *keyed.Call, closed bool, ahead int64) (err error) {
	for err == nil && (h.isReady(ahead) || closed && h.head.settled < h.head.waiting.end) {
		switch {
		case !h.spend():
			return errYield
		case h.isReady(ahead):
			err = h.emitFirst(c)
		default:
			err = h.settleNext(c)
		}
	}
	return err
}

// settleNext gives the results of the ranges to the first record that lacks them.
func (h *handler) settleNext(c *keyed.Call) error {
	w, n := &h.waiting, h.head.settled
	h.head.settled++
	r, err := h.waitingRecord(c, n)
	if r == nil {
		return err
	}
	// With true, collect sets only the results of the calls whose frame is a range.
	if cause := h.collect(c, true, w.results); cause != nil {
		if err := h.reject(r, cause); err != nil {
			return err
		}
		w.stored = nil
	}
	return w.store(c, n)
}

// waitingRecord loads entry n and returns its record. That is nil if it has gone to on_error.
func (h *handler) waitingRecord(c *keyed.Call, n int64) (*record.Record, error) {
	if err := h.waiting.load(c, n); err != nil || len(h.waiting.stored) == 0 {
		return nil, err
	}
	r, err := keyed.ReadRecord(format.Copy(c.Batch, h.waiting.stored), h.ctx.Sources)
	if err != nil {
		return nil, err
	}
	r.Key, r.Group = c.Key, c.Group
	return &r, nil
}

// emitFirst emits the row of the first waiting record, and removes that record.
func (h *handler) emitFirst(c *keyed.Call) error {
	r, err := h.waitingRecord(c, h.head.waiting.first)
	if r != nil {
		if cause := h.emitWaiting(*c, r); cause != nil {
			err = h.reject(r, cause)
		}
	}
	if err != nil {
		return err
	}
	return h.waiting.pop(c, &h.head.waiting)
}

// emitWaiting emits the row of the waiting record r, with the origin that r had. c is passed by
// value: if the record that the handler is processing fails later, package keyed discards the
// results that its keyed.Call has counted, and this row must not be among them.
func (h *handler) emitWaiting(c keyed.Call, r *record.Record) (err error) {
	defer step.Recover(&err)
	origin := h.waiting.origin
	// A row that has waited is due at c.Time, later than its own time. The prefix makes such rows
	// sort by their own times, and before the other records that are due at c.Time.
	if r.Timestamp < c.Time {
		origin = append(record.AppendTime([]byte{0}, r.Timestamp), origin...)
	}
	r.Stamp = &record.Stamp{Due: max(c.Time, r.Timestamp), Origin: string(origin)}
	// Make c the call for r, which has had no results so far (0). Then evaluate the reads again, on r.
	c.ForRecord(r, 0)
	h.ctx.Frame.Load(r)
	if err := h.readOwn(); err != nil {
		return err
	}
	return h.emit(&c, h.waiting.results)
}

// reject applies on_error to r, without ending the current keyed.Call.
func (h *handler) reject(r *record.Record, cause error) error {
	return step.Fatal(step.Refuse(h.ctx.Reject, r, cause))
}
