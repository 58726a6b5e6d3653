package over

import (
	"cmp"
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file handles one record of a key. It removes the items that have left each call's frame,
// adds the record's arguments, and emits the row. If a result is not known yet, the record waits;
// see waiting.go.
//
// A key's head is its main entry, with its counters and the running value of each call. The items
// of the frames are further entries.

// stepsPerCall limits the old items and waiting records that one keyed.Call deals with, beyond one
// item for each frame. A large frame thus empties in parts, with barriers in between.
const stepsPerCall = 32

// errYield ends a keyed.Call that has used up stepsPerCall. Package keyed then repeats it, and the
// stored head tells where to continue.
var errYield = errors.New("the call continues in the next part")

// peersTag marks the timer that follows the last record of one time. The expiry timer has no tag.
var peersTag = []byte("range")

// handler implements keyed.Handler.
type handler struct {
	*evaluator
	heads verb.Table
	// head is that of the current key.
	head head
	// items and trackers have an element for each call.
	items    []frame
	trackers []tracker
	// limited has the indexes of the calls that can refuse a value.
	limited []int
	waiting waitingRoom
	timers  expiry.Timers
	// steps is the work that the current keyed.Call may still do; see stepsPerCall.
	steps int
	buf   []byte
	// newestRange is the greatest head.rangeTime of any key since the operator was started.
	// Ranges in Kafka timestamps keep their key until it is far enough beyond them; see rangeIsOpen.
	newestRange int64
}

// newOperator opens the tables, and gives each call its frame and its tracker.
func (p *plan) newOperator(ctx *verb.Context) (_ verb.Operator, err error) {
	n := len(p.calls)
	h := &handler{evaluator: newEvaluator(p, ctx), items: make([]frame, n), trackers: make([]tracker, n)}
	h.head.tracks, h.waiting.results = make([]track, n), make([]row.Value, n)
	if h.heads, err = ctx.Table(headTable); err == nil {
		h.waiting.table, err = ctx.Table(waitingTable)
	}
	for i := 0; i < n && err == nil; i++ {
		h.items[i].track = &h.head.tracks[i]
		if h.items[i].table, err = ctx.Table(frameTable(i)); err == nil {
			h.trackers[i], err = newTracker(ctx, &p.calls[i], &h.items[i])
		}
		if hasLimit(h.trackers[i]) {
			h.limited = append(h.limited, i)
		}
	}
	if err != nil {
		return nil, err
	}

	if h.timers, err = expiry.OpenTimers(ctx, expiry.TTL{Millis: p.ttl, Timed: ctx.Timed}); err != nil {
		return nil, err
	}
	options := keyed.Options{Ordered: p.ordered, Arrival: !p.ordered, NewValues: true, Estimates: h.timers.Estimated()}
	options.SortKey = p.thenBy.OfRecords(ctx)
	return keyed.New(ctx, options, h)
}

// Ahead implements step.Ahead.
func (h *handler) Ahead(records []record.Record) int { return h.heads.Warm(records, h.ctx.Group) }

// load begins a keyed.Call: it reads the head of the key, and renews the allowance of steps. found
// is false for a new key, which gets an empty head.
func (h *handler) load(c *keyed.Call) (found bool, err error) {
	h.steps = stepsPerCall + len(h.calls)
	for _, i := range h.limited {
		h.trackers[i].(admitter).reset()
	}
	stored, found, err := h.heads.Get(c.Group, c.Key)
	if err == nil && found {
		return true, h.head.decode(stored)
	}
	h.head.reset()
	h.head.timer = record.EndOfTime
	return false, err
}

// save ends a keyed.Call, whose error is outcome. The head is stored even if the record has failed,
// because the items and the waiting records may have changed already, and the head has their
// numbers.
func (h *handler) save(c *keyed.Call, outcome error) error {
	if errors.Is(outcome, errYield) {
		// The cursor has no meaning, but must not be empty.
		c.Resume([]byte{1})
		outcome = nil
	}
	h.buf = h.head.append(h.buf[:0])
	return cmp.Or(h.heads.Put(c.Group, c.Key, h.buf), outcome)
}

// spend takes one of the steps that the current keyed.Call has left, and reports whether there was
// one.
func (h *handler) spend() bool {
	h.steps--
	return h.steps >= 0
}

// ExpiresAt implements keyed.Expirer.
func (h *handler) ExpiresAt(c *keyed.Call, _ uint8) (int64, error) {
	found, err := h.load(c)
	return h.timers.LastLive(h.head.time, found), err
}

// Record implements keyed.Handler. It ignores a tombstone. If the operator sorts by event time, a
// record whose due time (c.Time) is after its event time came behind the watermark, and is late.
func (h *handler) Record(c *keyed.Call, r *record.Record) error {
	switch {
	case r.Value == nil:
		return nil
	case h.ordered && r.Timestamp < c.Time:
		return step.Fatal(h.ctx.Late(r, &eventtime.LateError{Time: r.Timestamp, Watermark: c.Time}))
	}
	if err := h.timers.CheckTime(c); err != nil {
		return err
	}
	if err := h.evaluate(r); err != nil {
		return err
	}
	if _, err := h.load(c); err != nil {
		return err
	}
	return h.save(c, h.process(c, r))
}

// process adds r to all calls, and then emits its row or stores it to wait.
//
// The record counts at its own time, or at that of the key's previous record if that is later. It
// waits if the operator has a lead, or if a range must still get further records of the same time.
// UsedAt replaces a time from a clock that an edit has changed. NoteUse lets package keyed track the
// slowest partition, so that no key expires while that partition may still renew it.
func (h *handler) process(c *keyed.Call, r *record.Record) (err error) {
	defer step.Recover(&err)
	now, waited := max(c.UsedAt(c.Time), h.head.time), h.head.waiting
	c.NoteUse()
	next := expiry.Use{Last: now}
	if h.timers.Expires() && !h.onlyDurations { // the length of a range is no TTL
		next = h.timers.UseBy(c, now)
	}
	if err := h.prepare(c, next); err != nil {
		return err
	}
	// prepare has emitted waiting records, whose rows have overwritten the values in the evaluator.
	if h.head.waiting != waited {
		if err := h.evaluate(r); err != nil {
			return err
		}
	}
	if err := h.admit(c); err != nil {
		return err
	}
	h.head.written = h.head.use().And(next).Written
	if err := h.add(c, now); err != nil {
		return err
	}
	// The ranges are known at once if no peer follows r. If earlier peers are still unsettled,
	// their timer settles r as well.
	settled := !h.awaitsPeers
	if h.awaitsPeers && h.head.settled == h.head.waiting.end {
		if settled, err = c.LastOfStep(); err != nil {
			return step.Fatal(err)
		}
	}
	// Collect the results of the calls without a range (false), and those of the ranges (true) only
	// if r is settled. cause is an error in a result, for which r goes to on_error. h.ahead is the
	// greatest offset of a lead, and 0 without one.
	cause := h.collect(c, false, h.results)
	if cause == nil && settled {
		cause = h.collect(c, true, h.results)
	}
	switch {
	case h.ahead > 0 || !settled:
		return h.wait(c, r, settled, cause)
	case cause != nil:
		return cause
	}
	return h.emit(c, h.results)
}

// prepare does the work that precedes a record with the given times. It empties an expired key, or
// else emits the waiting rows that are ready and removes the items that leave their frames. Only
// this part of a record may return errYield, because the record has not been added yet.
func (h *handler) prepare(c *keyed.Call, next expiry.Use) error {
	now := next.Last
	if err := h.timers.Renew(c, now); err != nil {
		return err
	}
	// rows is 0 for a new key, and for an expired one that an earlier keyed.Call has begun to empty.
	if h.head.rows == 0 || h.hasExpired(c, next) {
		return h.forget(c)
	}
	// Timers normally release the waiting rows, but an edit may have changed what they wait for.
	// The second argument tells release that the previous records get no further peer, so that it can
	// settle them. That is so if this record has a later time, or if peers do not count.
	if err := h.release(c, now > h.head.time || !h.awaitsPeers, h.ahead); err != nil {
		return err
	}
	for i := range h.calls {
		if size := h.calls[i].Size; size > 0 {
			if err := h.evict(c, i, h.position(c, i, now)-size); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasExpired reports whether the TTL of the key has passed before a record with the given time, so
// that the key starts empty. The result is always false if all frames are ranges that are measured
// in Kafka timestamps. The TTL is then only the length of the longest range, and event times cannot
// tell whether that has passed.
func (h *handler) hasExpired(c *keyed.Call, next expiry.Use) bool {
	if h.onlyDurations && c.ShowsKafkaTime() {
		return false
	}
	return h.timers.Passed(h.head.use(), next, c.Elapsed(next.Last))
}

// rangeTime returns the position of the current record in a range. now is the time at which the
// record counts; see process. In the order of arrival, the position is the Kafka timestamp if the
// outputs show that in place of the event time, and otherwise now. It is never less than the
// position of the key's previous record.
func (h *handler) rangeTime(c *keyed.Call, now int64) int64 {
	if h.ordered {
		return now
	}
	return max(c.VisibleTime(now), h.head.rangeTime)
}

// position returns the position of the next record in the frame of call i.
func (h *handler) position(c *keyed.Call, i int, now int64) int64 {
	if h.calls[i].Range {
		return h.rangeTime(c, now)
	}
	return h.head.rows + 1
}

// evict removes the items of call i up to and including a position.
func (h *handler) evict(c *keyed.Call, i int, through int64) error {
	for f := &h.items[i]; f.len() > 0; {
		position, payload, err := f.at(c, f.first)
		if err != nil || position > through {
			return err
		}
		if !h.spend() {
			return errYield
		}
		if err := h.trackers[i].evict(c, payload); err != nil {
			return err
		}
		if err := f.pop(c, &f.extent); err != nil {
			return err
		}
	}
	return nil
}

// add gives the evaluated arguments to the calls, and updates the head and its timer. now is the
// time at which the record counts. A call without a tracker is a lead. A tracker gets the position
// of the record in its frame, and whether the record ties with the previous one in event time.
func (h *handler) add(c *keyed.Call, now int64) (err error) {
	for i, t := range h.trackers {
		if t == nil {
			err = h.supplyLead(c, i)
		} else {
			err = t.add(c, place{h.position(c, i, now), h.ordered && now == h.head.time}, h.arguments[i])
		}
		if err != nil {
			return err
		}
	}
	h.head.rangeTime = h.rangeTime(c, now)
	h.head.byKafkaTime = !h.ordered && c.ShowsKafkaTime()
	h.newestRange = max(h.newestRange, h.head.rangeTime)
	h.head.rows, h.head.time = h.head.rows+1, now
	return h.schedule(c)
}

// collect sets the results of the calls whose frame is a range if ranges is true, and otherwise
// those of the other calls. It skips lead, whose result comes from supplyLead.
func (h *handler) collect(c *keyed.Call, ranges bool, results []row.Value) error {
	for i, t := range h.trackers {
		if t != nil && h.calls[i].Range == ranges {
			if err := t.result(c, results[i:]); err != nil {
				return err
			}
		}
	}
	return nil
}

// Timer implements keyed.Handler. A timer with peersTag settles the waiting records. Any other is
// an expiry timer, and is ignored unless it is the one that the head names, because timers cannot
// be removed.
func (h *handler) Timer(c *keyed.Call, tag []byte) error {
	switch found, err := h.load(c); {
	case err != nil || !found:
		return err
	// The timer follows all records of its time, so true tells release that no further peer can come.
	case len(tag) > 0:
		return h.save(c, h.release(c, true, h.ahead))
	case c.Time != h.head.timer:
		return nil
	}
	return h.expire(c)
}
