package keyed

import (
	"time"

	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The subtask calls Advance with each watermark. This file then takes the due timers and records
// from the queue and passes them to the handler. It stops after one part, and reports that more
// remains, so that a barrier can pass in between.

// After a restore with another number of key groups, the items lie in a holding area, the inbox,
// and must be moved into the queue before any is handled. They are stored in blocks called leaves;
// see package queue. absorbLeaves is the number of leaves that one call of Advance moves.
const absorbLeaves = 128

// Advance implements verb.Timed. It appends the results of one part of the due items to b. Alarms
// fire once no other item is due. While a queue still has an inbox, the call only moves leaves from
// there, and reports no watermark.
func (o *Operator) Advance(w record.Watermark, b *record.Batch) (p verb.Progress, err error) {
	if !o.ctx.Timed && o.ctx.Pace.TTL > 0 { // the wall clock must not expire the keys of a backlog
		w.Time = min(w.Time, w.Front.Settled)
	}
	// State of plan version 1 may have times that are off by the skew; see former_skew.go.
	if o.skew.millis > 0 {
		w = o.allowForSkew(w)
	}
	// If Kafka timestamps count for the TTL too, a key may be removed only once the front tells
	// which timestamp the input has reached. After a restore only the watermark is known at first,
	// so hold it back until then, at a time that just passes the initial rows of tables.
	if o.bothTimes && w.Front.Written == record.NoTime {
		w = w.HeldAt(record.Initial + 1)
	}
	o.watermark, o.bypass = w, bypass{}
	o.readClock()
	o.noteRead()
	o.newest = max(o.newest, w.Greatest)
	for _, q := range [...]*queue.Queue{o.queue, o.alarms} {
		for ; q != nil && !q.Ready() && p.Fired < absorbLeaves && err == nil; p.Fired++ {
			err = q.Absorb()
		}
	}
	if p.Fired > 0 {
		return verb.Progress{Watermark: record.NoWatermark(), Fired: p.Fired, More: true, Buffered: o.queue.Bytes()}, err
	}
	// The handler emits into o.out, which borrows the records of b for this call.
	spare := o.out
	o.out, o.outBytes = b.Records, 0
	err = o.fireDue(b, w, &p)
	if err == nil && !p.More && o.alarms != nil {
		err = o.ring(b, w, &p)
	}
	b.Records, o.out = o.out, spare
	if p.Fired > 0 { // the caller then resets b, once it has passed the results on
		o.queue.Recycle(b)
		if o.alarms != nil {
			o.alarms.Recycle(b)
		}
	}
	p.Watermark = o.progress(w, p.More)
	p.Buffered += o.queue.Bytes()
	o.noteWaiting(&p)
	return p, err
}

// fireDue handles a part of the timers and records that may leave the queue. Once none is left, it
// moves the records of a backlog that need wait no longer ahead of the timers, for the next part.
//
// An operator that settles need not wait for the watermark, and also takes the items that the front
// has passed (settle.go). o.backlog is nil unless the operator sorts a backlog for a TTL.
func (o *Operator) fireDue(b *record.Batch, w record.Watermark, p *verb.Progress) (err error) {
	limit := o.limit(w)
	if o.settles() {
		limit = max(limit, o.settledLimit(w))
	}
	p.More, err = o.fireAll(b, o.queue, limit, &p.Fired, w)
	// o.passed is a time before which all items have left. A full part may have stopped before limit.
	if limit <= record.MaxTime {
		o.passed = max(o.passed, min(limit, o.queue.Next()))
	}
	if err != nil || o.backlog == nil {
		return err
	}

	// The queue sorts the records of one time by key. Put the results of the last such records back
	// into their order of arrival, before the part is passed on; see ties.go.
	o.backlog.ties.finish(o.out)
	if !p.More {
		p.More, err = o.backlog.overtake(o.releaseLimit(w.Front))
	}
	return err
}

// limit returns the time before which items are due by the watermark.
func (o *Operator) limit(w record.Watermark) int64 {
	if planted.Is(planted.FireEarly) && w.Time < record.EndOfTime {
		w.Time++
	}
	switch {
	case o.opts.Ordered:
		return w.Time
	// Nothing leaves while the table is loading.
	case o.opts.Holds != nil && w.Loading:
		return record.NoTime
	// The verb has asked that its timers go by the watermark of the last barrier.
	case o.opts.TimersLag:
		w.Time = min(w.Time, o.atBarrier)
	// Without event time, the watermark is an estimate that follows the wall clock on a quiet
	// topic. Timers must not fire for that reason alone, so stop at the newest record's timestamp.
	case !o.ctx.Timed:
		w.Time = min(w.Time, o.newest)
	}
	// Held records (held.go) are due whatever the watermark is. They are queued before afterHeld,
	// which lies before every event time.
	return max(w.Time, o.afterHeld())
}

// ring fires the alarms that are due by the wall clock, and sets p.Alarm to the time of the next
// one. On a stream with event time, their results take their time from the watermark, so no alarm
// fires until there is one.
func (o *Operator) ring(b *record.Batch, w record.Watermark, p *verb.Progress) (err error) {
	if !o.ctx.Timed || w.Time >= record.MinTime {
		o.ringing = true
		p.More, err = o.fireAll(b, o.alarms, o.ctx.Now().UnixMilli()+1, &p.Fired, w)
		o.ringing = false
		if next := o.alarms.Next(); next != record.EndOfTime && (p.Alarm.IsZero() || next < p.Alarm.UnixMilli()) {
			p.Alarm = time.UnixMilli(next)
		}
	}
	p.Buffered = o.alarms.Bytes()
	return err
}

// fireAll handles the items of q whose time is before limit, and counts them in *fired. It also
// handles later records of a backlog that backlog.mayLeave allows. It reports whether it has left
// some items for the next part. mayLeave and isWithinTie report false for a nil o.backlog.
func (o *Operator) fireAll(
	b *record.Batch, q *queue.Queue, limit int64, fired *int, w record.Watermark,
) (more bool, err error) {
	c := &o.call
	c.op, c.Batch = o, b
	defer o.due.reset()
	for ; ; *fired++ {
		if q.Next() >= limit {
			if leaves, err := o.backlog.mayLeave(c); err != nil || !leaves {
				return false, err
			}
		}
		full := *fired >= partItems || c.Full()
		// A full part goes on while the records have the same time, because ties.go sorts their
		// results together. A paused handler ends the part in any case.
		if full && !o.backlog.isWithinTie() || o.opts.Paused != nil && o.opts.Paused() {
			return true, nil
		}
		it, err := o.due.pop(q, max(limit, q.Next()+1))
		if err != nil {
			return false, err
		}
		c.Time, c.due = it.Time, record.NoTime
		// For alarms, limit-1 is the wall clock; see Call.SetAlarm.
		if q == o.alarms {
			c.Time = limit - 1
			if o.ctx.Timed {
				c.Time = min(w.Time, record.MaxTime)
			}
		}
		from := len(o.out)
		if o.placesTombstones() && hasTombstoneSortKey(it) {
			err = o.fireTied(*it, fired)
		} else {
			err = o.fire(it)
		}
		if err != nil {
			return false, err
		}
		if o.backlog != nil {
			o.backlog.ties.note(it, o.out, from)
		}
	}
}

// fire handles one item, and queues it again if the handler has called Call.Resume. If the handler
// fails, on_error applies, and only the results of this call are discarded. Those from before a
// Resume have already been passed on.
func (o *Operator) fire(it *queue.Item) error {
	c, d := &o.call, readerOf(it.Value)
	key, order := it.Parts()
	c.Key, c.Group, c.order, c.resume = key, it.Group, order, c.resume[:0]
	c.emitted, c.Cursor = d.progress()
	if d.Failed || len(order) == 0 {
		return errCorrupt
	}
	before := c.emitted
	if cause := o.handle(d.Rest, it); cause != nil {
		c.emitted -= before
		if c.cause == nil {
			o.stored = c.Blank()
		}
		return o.reject(&o.stored, cause)
	}
	if len(c.resume) == 0 {
		return nil
	}
	o.value = append(appendProgress(o.value[:0], c.emitted, c.resume), d.Rest...)
	// The handler is in the middle of a record (c.cause), not of a timer. Queue it at the very
	// front, so that no record of the backlog with an earlier time is handled before it resumes.
	if o.backlog != nil && c.cause != nil {
		return o.queue.Push(record.Beginning, it.Group, key, order, o.value)
	}
	return o.queue.Push(it.Time, it.Group, key, order, o.value)
}

// handle calls the handler for the timer or the record in the item, whose key and order are in
// o.call. stored is the value of the item after its progress (stored.go).
func (o *Operator) handle(stored []byte, it *queue.Item) (err error) {
	defer step.Recover(&err)
	c := &o.call
	c.cause = nil
	if isTimer(c.order) {
		c.setBy = stored
		return o.handler.Timer(c, c.order[1:])
	}
	// The order of a record ends with a sequence number, which is no part of its origin (stored.go).
	if len(c.order) <= sequenceSize {
		return step.Fatal(errCorrupt)
	}
	if err := readRecord(&o.stored, stored, o.ctx.Sources); err != nil {
		return err
	}
	o.stored.Key, o.stored.Group = c.Key, c.Group
	if o.ringing { // see delayed.go
		c.cause, c.order = &o.stored, nil
		if it.Time < o.ctx.Verified.HeldFrom(c.Key) {
			o.opts.Release(c, &o.stored)
		}
		return nil
	}
	// An Ordered operator normally queues records by origin. wasSorted is true if this record was
	// queued by arrival instead, because it is carried, or was queued before an edit made the
	// operator Ordered.
	wasSorted := o.opts.Ordered && o.opts.SortKey == nil && hasArrivalOrder(c.order)
	order := c.order[:len(c.order)-sequenceSize]
	c.cause, c.order = &o.stored, order
	c.begin(&o.stored)
	c.inOrder = o.opts.Ordered && it.Time == c.Time
	// The order of such a record, of a held one and of one from a backlog is not its origin. The
	// origin must then come from the record itself, which a nil c.order tells Call.Origin.
	if wasSorted || !o.opts.Ordered && (it.Time < o.afterHeld() || o.backlog != nil) {
		c.order = nil
		o.restoreHeldOrigin(order)
	}
	// leave may queue the record again, at a later time. The handler then gets it at that time.
	if o.backlog != nil {
		if leaves, err := o.backlog.leave(c, &o.stored, it); !leaves {
			return err
		}
	}
	return o.handler.Record(c, &o.stored)
}
