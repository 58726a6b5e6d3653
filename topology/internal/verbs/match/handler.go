package match

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The outputs, as record.Record.Side.
const matchSide, timeoutSide = 0, 1

// handler runs the verb for each record and timer. It loads the state of the key, lets the matcher
// offer the record to each partial match, emits the attempts that are now decided, and stores the
// state.
//
// The package comment defines attempts and runs. Runs that are alike may be parked: they are stored
// apart, and one of them stands for all; see parking.go.
type handler struct {
	*plan
	ctx     *verb.Context
	table   verb.Table
	matcher matcher
	parking *parking
	// overflow is that of the current call.
	overflow overflow
	// entry is that of the current call, and stored is the value that it was read from.
	entry       entry
	stored, buf []byte
}

func (p *plan) operator(ctx *verb.Context) (verb.Operator, error) {
	table, err := ctx.Table(partialTable)
	if err != nil {
		return nil, err
	}
	eval, err := newEvaluator(p, ctx)
	if err != nil {
		return nil, err
	}
	h := &handler{plan: p, ctx: ctx, table: table}
	if h.parking, err = newParking(p, eval, &h.overflow); err != nil {
		return nil, err
	}
	h.matcher = matcher{
		plan: p, eval: eval, parking: h.parking, overflow: &h.overflow, empty: h.parking.empty, seen: map[string]bool{},
	}
	options := keyed.Options{Ordered: !p.arrival, Arrival: p.arrival, NewValues: true}
	options.SortKey = p.thenBy.OfRecords(ctx)
	return keyed.New(ctx, options, h)
}

// Ahead implements step.Ahead.
func (h *handler) Ahead(records []record.Record) int { return h.table.Warm(records, h.ctx.Group) }

// Record implements keyed.Handler. It ignores a tombstone. c.Time is the due time of r: its event
// time, or a later time if r arrived behind the watermark. In the second case r is late, and
// on_late applies, unless the operator has order: arrival.
//
// Record ends the attempts that are out of time both before and after it offers r to the runs. An
// attempt whose deadline is c.Time stays, because further records of that time may follow.
func (h *handler) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}
	if c.Time > r.Timestamp && !h.arrival {
		return step.Fatal(h.ctx.Late(r, &eventtime.LateError{Time: r.Timestamp, Watermark: c.Time}))
	}
	if err := h.load(c); err != nil {
		return err
	}
	// Timers normally end these attempts. But after an edit has shortened within, the stored timers
	// are set for the old, later deadlines.
	if err := h.release(c, c.Time-1); err != nil {
		return err
	}

	now := c.Time
	// With order: arrival, r may be older than the previous record. It then counts at the time of
	// that record, because release relies on later attempts having no earlier deadlines.
	if len(h.entry.runs) > 0 {
		now = max(now, h.entry.last)
	}
	if err := h.matcher.advance(&h.entry, r, now); err != nil {
		return err
	}
	if err := h.release(c, c.Time-1); err != nil {
		return err
	}
	// Nothing is stored so far, and package keyed discards the results of a call that fails.
	if err := h.overflow.err(r.Key); err != nil {
		return err
	}
	h.reportCut(r)
	return h.store(c, h.matcher.taken)
}

// reportCut counts the attempts that the option limit has discarded at the record r.
func (h *handler) reportCut(r *record.Record) {
	for range h.overflow.cut {
		if h.ctx.Notices.Count(notice.MatchCut) {
			example := notice.Example{
				Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: "the key " + string(r.Key),
			}
			h.ctx.Notices.Keep(notice.MatchCut, example)
		}
	}
}

// Timer implements keyed.Handler. The attempt that has set the timer may be gone.
//
// Parked runs may turn out not to fit when they are brought up to date. A timer cannot be refused, so
// on_error then decides whether the job goes on without those runs.
func (h *handler) Timer(c *keyed.Call, _ []byte) error {
	if err := h.load(c); err != nil {
		return err
	}
	if h.entry.timer <= c.Time {
		h.entry.timer = record.EndOfTime
	}
	if err := h.release(c, c.Time); err != nil {
		return err
	}
	if cause := h.overflow.err(c.Key); cause != nil {
		if err := step.Refuse(h.ctx.Reject, new(c.Blank()), cause); err != nil {
			return step.Fatal(err)
		}
	}
	if h.overflow.cut > 0 {
		h.ctx.Notices.Add(notice.MatchCut, h.overflow.cut)
	}
	return h.store(c, false)
}

func (h *handler) load(c *keyed.Call) (err error) {
	h.overflow = overflow{}
	if h.stored, _, err = h.table.Get(c.Group, c.Key); err != nil {
		return err
	}
	if err := h.entry.decode(h.stored, len(h.steps), len(h.cells)); err != nil {
		return err
	}
	return h.parking.begin(c, &h.entry)
}

// store writes the entry, and makes sure that a timer fires by the deadline of its first attempt.
// It deletes the entry of a key without runs. tookRecord is true if a run has taken a record in
// this call; only then may the key start to park runs.
func (h *handler) store(c *keyed.Call, tookRecord bool) error {
	e := &h.entry
	if err := h.parking.save(e, tookRecord); err != nil {
		return step.Fatal(err)
	}
	if len(e.runs) == 0 {
		if len(h.stored) == 0 {
			return nil
		}
		return h.table.Delete(c.Group, c.Key)
	}
	oldest, err := h.parking.oldest(e)
	if err != nil {
		return err
	}
	if deadline := h.deadline(oldest); deadline < e.timer {
		e.timer = deadline
		if err := c.SetTimer(deadline, nil); err != nil {
			return err
		}
	}
	h.buf = e.appendTo(h.buf[:0])
	if bytes.Equal(h.buf, h.stored) {
		return nil
	}
	return h.table.Put(c.Group, c.Key, h.buf)
}

// deadline returns the last event time at which r can take a record.
func (h *handler) deadline(r run) int64 { return min(r.start+h.within-1, record.MaxTime) }

// expireParked removes the parked runs whose deadline is at or before past. If such a run has a
// result, as a match or for the timeout branch, its cells must be up to date, and those of a parked
// run are not. In that case expireParked unparks all runs instead, and the method release ends
// them.
func (h *handler) expireParked(past int64) error {
	e := &h.entry
	for ; e.parked.count() > 0; e.parked.head++ {
		oldest, err := h.parking.oldest(e)
		if err != nil || h.deadline(oldest) > past {
			return err
		}
		// While runs are parked, e.runs[0] exists and is their proxy. They behave like it, so if it is
		// a match without a further record (mayEnd), they are too.
		if h.timeouts || h.mayEnd(e.runs[0]) {
			return h.parking.unpark(e)
		}
		e.parked.bytes -= int64(oldest.size())
	}
	return nil
}

// release ends the oldest attempts that are complete, or whose deadline is at or before the given
// time. An attempt that is a match emits its result, and discards the later attempts that the
// option skip excludes. Any other goes to the timeout branch, if there is one.
func (h *handler) release(c *keyed.Call, past int64) error {
	if err := h.expireParked(past); err != nil {
		return err
	}

	runs := h.entry.runs
	// A complete attempt behind an undecided one must wait, since a match of the earlier one could
	// discard it.
	for len(runs) > 0 && (runs[0].step == complete || h.deadline(runs[0]) <= past) {
		var attempt []run
		var err error
		attempt, runs = cutAttempt(runs)
		if i := slices.IndexFunc(attempt, h.mayEnd); i >= 0 {
			for len(runs) > 0 && runs[0].first < attempt[i].resume {
				runs = runs[1:]
			}
			h.overflow.supersede(attempt[i])
			err = h.emit(c, matchSide, attempt[i])
		} else if h.timeouts {
			err = h.emit(c, timeoutSide, attempt[0])
		}
		if err != nil {
			return err
		}
	}
	h.entry.runs = slices.Delete(h.entry.runs, 0, len(h.entry.runs)-len(runs))
	return nil
}

// emit adds a result. If select fails, only that result goes to on_error, and the call succeeds.
// Failing the call would blame the current record, which may not belong to the match, and would
// leave the attempt in the state.
func (h *handler) emit(c *keyed.Call, side uint8, r run) (err error) {
	result := c.Blank()
	// An attempt without a time limit ends only when the input ends, at MaxTime. Its result gets
	// the time of the last record that a run has taken instead.
	if c.Time == record.MaxTime {
		result.Timestamp = h.entry.last
	}
	if h.buf, err = h.matcher.eval.appendResult(h.buf[:0], r.cells); err != nil {
		failed := result // only this copy escapes to the heap
		err = fmt.Errorf("the match that starts at %s: %w", eventtime.Format(r.start), err)
		return step.Fatal(step.Refuse(h.ctx.Reject, &failed, err))
	}
	result.Value = format.Copy(c.Batch, h.buf)
	c.EmitTo(side, result)
	return nil
}
