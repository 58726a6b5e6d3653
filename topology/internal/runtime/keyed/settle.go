package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// The watermark never passes the last records of a quiet topic, so an operator that waits for it
// would hold them indefinitely. If no record can be late for an operator, it settles: it handles
// its queue up to record.Front.Settled instead. A record may still arrive with an earlier due time
// than the operator has reached. Its due time is then raised (Operator.floor), so that the due
// times of each key's results never fall.

const (
	// maxQuietWait is how many milliseconds a record waits if the input is quiet, and the front
	// does not reach the time of the record. That happens for a time that no source has read, such
	// as a due time that this operator has raised.
	maxQuietWait = 3000
	// maxDrift limits what an Ordered operator handles after maxQuietWait: only items that are due
	// at most this many milliseconds after Front.Settled.
	maxDrift = 1000
)

// settles reports whether the items of the queue follow record.Front.Settled. An operator that is
// not Ordered queues mainly timers, and settles if those make rows final (Pace.Finalizes).
func (o *Operator) settles() bool {
	if o.opts.Ordered {
		return o.ctx.Pace.Settles
	}
	return o.ctx.Pace.Finalizes
}

// settledLimit returns the time before which items are due in an operator that settles. That is
// normally Front.Settled.
func (o *Operator) settledLimit(w record.Watermark) int64 {
	front := w.Front
	switch {
	// A table upstream is still being read to its initial end, so nothing is due yet.
	case w.Loading && o.opts.Ordered:
		return record.NoTime
	// The input has no event time. Front.Settled keeps advancing while a topic is quiet, but a
	// timer must not fire until a record has reached its time.
	case !o.ctx.Timed:
		return min(front.Settled, front.Greatest+1)
	case o.opts.Ordered && front.Settled <= record.MaxTime:
		// The input is quiet, because the front has passed all records of the sources. But a
		// buffered record may be due just beyond the front. After maxQuietWait, the first items
		// leave anyway.
		waits := front.Settled > front.Greatest && o.queue.Next() <= min(o.lastDue, front.Settled+maxDrift)
		if o.longWait.timedOut(waits, front) {
			return o.queue.Next() + 1
		}
	}
	return front.Settled
}

// releaseLimit returns the time before which the queued records of a backlog are handled without
// waiting for earlier timers that are not due yet; see backlog.overtake. That is normally the later
// of Front.Settled and Front.Released. If the front has released all times that the sources have
// read, and records still wait maxQuietWait later, they all leave.
func (o *Operator) releaseLimit(front record.Front) int64 {
	if o.longWait.timedOut(front.Released > front.Greatest && o.backlog.waiting.count > 0, front) {
		return record.EndOfTime
	}

	limit := max(front.Settled, front.Released)
	// b.live.unread is the greatest time in the backlog. Front.Released has passed it, although
	// Front.Settled has not, and the sources have caught up. The live records that were queued
	// behind the backlog then leave with it. Otherwise they would wait for Front.Released a second
	// time.
	if b := o.backlog; front.Settled <= b.live.unread && b.live.unread < front.Released && b.live.isCurrent(&front) {
		return max(limit, b.end+1)
	}
	return limit
}

// waitTimer measures how long records have waited for a front that no longer advances. It uses the
// wall-clock time in record.Front.Current, and so neither starts nor ends during a backlog.
type waitTimer struct {
	runs  bool
	since int64
}

// timedOut reports whether waits has been true in all calls for maxQuietWait. At the end of the
// input, it does not wait that long.
func (t *waitTimer) timedOut(waits bool, front record.Front) bool {
	if front.Released == record.EndOfTime {
		return waits
	}
	if !waits || !t.runs {
		t.runs, t.since = waits && front.Current != record.NoTime, front.Current
		return false
	}
	return front.Current != record.NoTime && front.Current-t.since >= maxQuietWait
}

// floor makes a record with event time due no earlier than the items that have left the queue. It
// does not change a due time that is one of the markers under "Special times" in doc.go, except for
// record.Initial, which equals record.MinTime and is raised like any other time. estimateOf returns
// the time before which all items have left, in this attempt or, for the key group, in an earlier one.
func (o *Operator) floor(r *record.Record) {
	floor := o.estimateOf(o.ctx.Group(r))
	if due := r.Due(); due >= floor || due < record.MinTime || due == unplaced {
		return
	}

	o.raised = max(o.raised, floor)
	stamp := record.Stamp{Due: floor}
	if r.Stamp != nil {
		stamp.Origin = r.Stamp.Origin
	}
	if stamp.Origin != "" && o.opts.Ordered {
		stamp.Origin = raisedOrigin(r.Stamp)
	}
	r.Stamp = &stamp
}

// raisedOrigin returns the origin of a result whose due time is raised. Two changes of a row may have
// had different due times, and now get the same. Their origins alone could put the older one last,
// which would leave the row wrong. So the new origin begins with the former due time. The two bytes
// before that sort below every other origin, and so put the record before those that are not raised.
func raisedOrigin(former *record.Stamp) string {
	return string(record.AppendTime([]byte{0, 1}, former.Due)) + former.Origin
}

// restoreRaised sets o.raised after a restore. An earlier attempt can have raised a due time only to
// an estimate that it has stored.
func (o *Operator) restoreRaised() {
	if !o.ctx.Timed || !o.settles() {
		return
	}
	for group := range record.KeyGroup(o.ctx.Groups) {
		if o.ctx.Owns(group) {
			o.raised = max(o.raised, o.queue.Clock(group).Estimate)
		}
	}
}

// noteWaiting tells p what waits in the queue and may be one part of a larger change. A raised due
// time can separate a record from the other results of its cause. The outputs then hold their rows
// until all steps have passed that time; see split_changes.go in package task.
func (o *Operator) noteWaiting(p *verb.Progress) {
	p.Raised, p.WaitsForTable = o.raised, o.opts.Holds != nil && o.holding()
	if next := o.queue.Next(); o.opts.Ordered && o.settles() && next <= min(o.lastDue, record.MaxTime) {
		p.FirstDue = next
	}
	if o.backlog != nil {
		p.WaitingForTTL = int64(o.backlog.waiting.count)
	}
}

// progress returns the watermark to send downstream, given the received one. It is lowered so that
// it does not pass the results that the items in the queue may still have. more is true if due
// items remain for the next part.
//
// Watermark.HeldAt lowers the watermark, and Read, Settled and Released of the front. Front.Pending
// lowers only Read and Settled, so that later steps expect a result for that time. backlog.holdBack
// finally lowers w to the earliest record that waits for a TTL.
func (o *Operator) progress(w record.Watermark, more bool) record.Watermark {
	next := o.queue.Next()
	// Held records are queued just after record.Beginning (held.go), and all count as that time.
	if next < o.afterHeld() {
		next = min(next, record.Beginning)
	}
	// The remaining items may be initial rows of a table, which is not loaded until they have left.
	w.Loading = w.Loading || more
	switch {
	// Due or held items remain, so the whole front waits for them too.
	case more, next == record.Beginning:
		w = w.HeldAt(next)
	// The first item may yet have a result at its time. With TimersLag, timers have no results.
	case o.ctx.Timed && !o.opts.TimersLag:
		w.Time = min(w.Time, next)
	}

	switch {
	// Some results come only when the watermark advances, so the front must not run ahead of it.
	// That holds for a step such as a window (Pace.Closes), and for one that sorts without settling.
	case o.ctx.Pace.Closes, o.opts.Ordered && !o.ctx.Pace.Settles:
		w.Front = w.Front.Pending(w.Time)
	case o.opts.Ordered:
		w.Front = w.Front.Pending(next)
	case o.ctx.Pace.Finalizes && next < record.EndOfTime && w.Front.Settled < record.EndOfTime:
		w.Front = w.Front.Pending(next + 1) // a timer follows the records of its time
	}
	if o.backlog != nil {
		return o.backlog.holdBack(w)
	}
	return w
}

// begin sets the times of the call for a record.
func (c *Call) begin(r *record.Record) {
	c.Time, c.due, c.released = r.Due(), record.NoTime, false
	switch {
	// A carried record and an initial row have markers as due times, and count at their timestamps.
	case c.Time == carriedDue:
		c.Time = r.Timestamp
	case c.Time == record.Initial && !c.op.ctx.Timed:
		c.Time, c.due = r.Timestamp, record.Initial
	// The due time is before the timestamp. That happens if an earlier step has found the timestamp
	// to be in the future, and has moved the record to the present. The TTL uses the moved time.
	case c.Time < r.Timestamp && c.Time > record.Initial && c.op.ctx.Pace.TTL > 0:
		c.moveTo(c.Time)
	}
}

// moveTo makes the handler see t as the time of the call's record. Its results become due at t too,
// but only if no record can be late here or downstream (Pace.Settles).
func (c *Call) moveTo(t int64) {
	c.Time = t
	if c.op.ctx.Pace.Settles {
		c.due = t
	}
}

// SetDue gives the further results of the call a due time.
func (c *Call) SetDue(t int64) { c.due = t }

// resultDue returns the due time that a result really gets, given its usual one. The results of a
// carried record are carried too. Otherwise a time from SetDue or moveTo replaces the usual one.
func (c *Call) resultDue(due int64) int64 {
	if c.Carried() {
		return carriedDue
	}
	if c.due != record.NoTime {
		due = c.due
	}
	// The timers of this step make rows final, and one may already have done so for this key. A
	// result of a record (c.cause) is therefore due no earlier than the time that the operator has
	// reached. Otherwise a later step would sort the key's new row before its final row.
	if c.op.ctx.Pace.Finalizes && c.cause != nil && due > record.Initial {
		return max(due, c.Estimate())
	}
	return due
}
