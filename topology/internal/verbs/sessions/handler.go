package sessions

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// handler stores the rows of each key's open session, and emits them when that session ends.
type handler struct {
	settings
	ctx *verb.Context
	// open has the open session of each key, and waiting has the rows of that session.
	open    verb.Table
	waiting *btree.Tree

	// results adds the bounds of the session to a row.
	results window.Bounder
	// number and buf are scratch memory.
	number, buf []byte
}

func (s settings) newOperator(ctx *verb.Context) (verb.Operator, error) {
	open, err := ctx.Table(openTable)
	if err != nil {
		return nil, err
	}
	waiting, err := ctx.Table(waitingTable)
	if err != nil {
		return nil, err
	}

	h := &handler{settings: s, ctx: ctx, open: open, waiting: btree.New(waiting)}
	h.results = window.Bounder{Input: s.input, Output: ctx.Output}
	return keyed.New(ctx, keyed.Options{Ordered: true}, h)
}

// load returns the open session of the call's key, or an empty one that starts at c.Time.
func (h *handler) load(c *keyed.Call) (session, error) {
	stored, found, err := h.open.Get(c.Group, c.Key)
	if err != nil || !found {
		return session{start: c.Time, end: c.Time}, err
	}
	return readSession(stored)
}

// Record implements keyed.Handler. It stores r and extends the session. Only the first row sets a
// timer, which sets itself again if the session has grown in the meantime.
func (h *handler) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}

	s, err := h.load(c)
	if err != nil {
		return err
	}

	t := min(r.Timestamp, c.Time)
	// c.Time is the due time of r, and t is earlier if r arrived behind the watermark. Such a
	// record still joins the session if it is at most a gap before its start. Otherwise its own
	// session has closed, and Late applies on_late to it. An error from Late must end the attempt,
	// so Fatal keeps on_error from handling it.
	if t+h.gap < s.start {
		return step.Fatal(h.ctx.Late(r, &eventtime.LateError{Time: r.Timestamp, Watermark: c.Time}))
	}

	h.buf = keyed.AppendRecord(h.buf[:0], r, h.ctx.Sources)
	s.bytes += uint64(len(h.buf))
	if err := h.limit.Check(c.Key, s.rows+1, s.bytes); err != nil {
		return err
	}

	h.number = binary.BigEndian.AppendUint64(h.number[:0], s.rows)
	if err := h.waiting.SelectKey(c.Group, c.Key, nil).Put(btree.Entry{Key: h.number, Value: h.buf}); err != nil {
		return err
	}

	s.rows++
	s.start, s.end = min(s.start, t), max(s.end, t+h.gap)
	h.buf = s.append(h.buf[:0])
	if err := h.open.Put(c.Group, c.Key, h.buf); err != nil || s.rows > 1 {
		return err
	}
	return c.SetTimer(s.end, nil)
}

// Timer implements keyed.Handler. It emits a long session in parts, between which a barrier can pass.
func (h *handler) Timer(c *keyed.Call, _ []byte) error {
	s, err := h.load(c)
	if err != nil {
		return err
	}
	if s.end > c.Time {
		return c.SetTimer(s.end, nil)
	}

	for more := true; more; more = !c.Full() {
		entries, err := h.waiting.SelectKey(c.Group, c.Key, nil).TakeFirst()
		if err != nil {
			return err
		}
		if len(entries) == 0 {
			return h.open.Delete(c.Group, c.Key)
		}

		for _, e := range entries {
			if err := h.emit(c, s, e.Value); err != nil {
				return step.Fatal(err)
			}
		}
	}

	// Resume requires a non-empty cursor, but its value is unused: the emitted rows have left the
	// tree, so the next call continues with the first row there.
	c.Resume([]byte{1})
	return nil
}

// emit emits a stored row with the bounds of its session. The end of the session is its event time.
func (h *handler) emit(c *keyed.Call, s session, stored []byte) error {
	// The tree reuses the memory of stored, and the headers of the emitted record would point into
	// it. The row is therefore copied to the batch first.
	r, err := keyed.ReadRecord(format.Copy(c.Batch, stored), h.ctx.Sources)
	if err != nil {
		return err
	}

	result, err := h.results.Row(c.Batch, r.Value, window.Bounds{Start: s.start, End: s.end})
	if err != nil {
		return err
	}

	r.Key, r.Group, r.Timestamp = c.Key, c.Group, s.end
	c.EmitLike(&r, result)
	return nil
}
