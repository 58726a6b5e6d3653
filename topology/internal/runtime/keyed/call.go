package keyed

import (
	"bytes"
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// Call is one call of a Handler. It is valid during that call only.
type Call struct {
	// Key and Group are those of the record or the timer.
	Key   []byte
	Group record.KeyGroup
	// Time is the due time of the record, or the time of the timer.
	Time int64
	// Batch provides the memory for results.
	Batch *record.Batch
	// Cursor is what the previous call for the same record or timer gave to Resume, or nil.
	Cursor []byte

	op *Operator
	// cause is the record of the call, and nil for a timer.
	cause *record.Record
	// order is the order of the item (stored.go) if the call comes from the queue: its class,
	// followed by the origin of a record or the tag of a timer. If it is nil, Origin takes the
	// origin from the fields of cause.
	order []byte
	// setBy is set for a timer from SetRecordTimer. It has the due time and the origin of the
	// record that set the timer.
	setBy []byte
	// emitted counts the results of the record or timer, those before a Resume included.
	emitted uint32
	// resume is the cursor that the handler has passed to Resume in this call. It is empty
	// otherwise.
	resume []byte
	// due replaces the due time of the results, unless it is record.NoTime.
	due int64
	// inOrder is true if the operator takes the record in the order of time. Only then can InOrder
	// promise the handler that no earlier record of the key follows, so that it may drop the state
	// that it keeps for such a record.
	inOrder bool
	// released is true if the record has stopped waiting although earlier records may still come:
	// it left from the head of the queue while Front.Settled was behind Front.Released. One of
	// those records could renew the key's TTL, so Elapsed, by which a key expires, does not go
	// beyond Front.Settled.
	released bool
}

// Blank returns a record with the key and the time of the call, no value and no source. It stands for
// a timer where a record is needed.
func (c *Call) Blank() record.Record {
	return record.Record{Key: c.Key, Group: c.Group, Timestamp: c.Time, Source: -1, Partition: -1, Offset: -1}
}

// Emit adds a result with the key of the call. The value must stay valid as long as Batch does; see
// format.Copy. The result is due at its timestamp, or at c.Time if that is later.
func (c *Call) Emit(value []byte, timestamp int64) {
	like := c.cause
	if like == nil {
		blank := c.Blank()
		like = &blank
	}
	c.emit(like, value, timestamp, max(timestamp, c.Time))
}

// EmitRecord adds a whole record as a result. A record with another key needs Group set to
// record.NoGroup.
func (c *Call) EmitRecord(r record.Record) { c.EmitLike(&r, r.Value) }

// EmitLike adds a copy of r with another value as a result.
func (c *Call) EmitLike(r *record.Record, value []byte) {
	c.emit(r, value, r.Timestamp, max(r.Timestamp, c.Time))
}

// EmitDue adds a copy of r with another value as a result, which is not due before the given time.
func (c *Call) EmitDue(r *record.Record, value []byte, due int64) {
	c.emit(r, value, r.Timestamp, max(r.Timestamp, c.Time, due))
}

// EmitTo adds a whole record as a result for one branch. The verb must have declared its branches.
func (c *Call) EmitTo(side uint8, r record.Record) {
	c.EmitRecord(r)
	c.op.out[len(c.op.out)-1].Side = side
}

// Ended reports whether the input of an Ordered operator has ended, which makes every timer due. It
// then returns the greatest event time that the sources have read.
func (c *Call) Ended() (greatest int64, ended bool) {
	w := c.op.watermark
	return w.Greatest, c.op.opts.Ordered && w.Time == record.EndOfTime
}

// NoteLookup notes that a join has looked up the version of the time t. Each checkpoint stores the
// greatest such time.
func (c *Call) NoteLookup(t int64) { c.op.lookedUp = max(c.op.lookedUp, t) }

// LookedUp returns the greatest time that NoteLookup has got in this or an earlier attempt, or 0.
func (c *Call) LookedUp() int64 { return c.op.lookedUp }

// Pass emits the record of the call with another value, and with its own due time.
func (c *Call) Pass(value []byte) { c.emit(c.cause, value, c.cause.Timestamp, c.cause.Due()) }

// emit adds a result that has its other fields from like. It sets the fields one by one, which is
// faster: copying a whole record just after writing one of its fields makes the CPU wait for that
// write.
func (c *Call) emit(like *record.Record, value []byte, timestamp, due int64) {
	o := c.op
	stamp := c.stamp(timestamp, c.resultDue(due))
	c.emitted++
	o.outBytes += len(like.Key) + len(value)
	n := len(o.out)
	if n == cap(o.out) {
		o.out = slices.Grow(o.out, max(n, 1))
	}
	o.out = o.out[:n+1]
	r := &o.out[n]
	r.Key, r.Value, r.Headers, r.Stamp = like.Key, value, like.Headers, stamp
	r.Timestamp, r.Offset, r.Partition = timestamp, like.Offset, like.Partition
	r.Source, r.Group, r.Side = like.Source, like.Group, 0
	r.Written, r.Dated = like.Written, like.Dated
}

// SetTimer asks for a call of Handler.Timer once the watermark has passed the given time. That call
// follows the records that are due at that time, and timers of the same time fire in the order of
// their tags. Setting a timer again has no effect. A timer cannot be removed, so the handler checks
// its state when it fires. In an operator that is not Ordered, a timer at record.Beginning fires as
// soon as possible.
func (c *Call) SetTimer(at int64, tag []byte) error { return c.setTimer(at, tag, nil) }

// SetRecordTimer sets a timer that emits a result for the record of the call. That result keeps the
// origin of the record. Timers of one key and time fire in the order of their tags, so the caller
// must choose tags that sort in the same order as the records. If the plan needs no origins
// (ctx.Stamps is false), this is a plain SetTimer.
func (c *Call) SetRecordTimer(at int64, tag []byte) error {
	o := c.op
	if !o.ctx.Stamps {
		return c.SetTimer(at, tag)
	}
	o.value = c.Origin(record.AppendTime(appendProgress(o.value[:0], 0, nil), c.Time))
	return c.setTimer(at, tag, o.value)
}

// setTimer queues a timer with the given stored value. In an Ordered operator, time must not run
// backwards, so a timer in the past is set for c.Time.
func (c *Call) setTimer(at int64, tag, value []byte) error {
	o := c.op
	if o.opts.Ordered {
		at = max(at, c.Time)
	}
	o.order = append(append(o.order[:0], timerClass), tag...)
	return o.queue.Push(at, c.Group, c.Key, o.order, value)
}

// SetAlarm sets a timer on the wall clock, and requires Options.Alarms. In the call that it causes,
// Time is the watermark on a stream with event time, and otherwise the wall clock.
func (c *Call) SetAlarm(at time.Time, tag []byte) error {
	o := c.op
	o.order = append(append(o.order[:0], alarmClass), tag...)
	return o.alarms.Push(at.UnixMilli(), c.Group, c.Key, o.order, nil)
}

// Full reports whether the results so far should be passed on before more are made. A handler with
// many results for one record or timer then calls Resume and returns.
func (c *Call) Full() bool { return c.op.outBytes >= partBytes || len(c.op.out) >= partItems }

// Resume asks for the same call again with a Cursor, which must not be empty. A checkpoint may be
// taken in between. It requires an event-time timer, or a record with Options.Ordered or
// Options.Arrival. With these options, the handler gets no other call for the key until it is
// resumed.
func (c *Call) Resume(cursor []byte) { c.resume = append(c.resume[:0], cursor...) }

// LastOfStep reports whether no further record of the key has the same due time. "Step" here means
// the records of one key and due time. The result is always true in an operator that is not
// Ordered.
func (c *Call) LastOfStep() (bool, error) {
	// A record of an input that is already sorted can skip the queue, so the queue cannot tell.
	if c.op.bypass.active {
		return c.op.bypass.lastOfStep, nil
	}
	q := c.op.queue
	if !c.op.opts.Ordered || q.Next() != c.Time {
		return true, nil
	}
	next, err := q.Peek()
	if err != nil {
		return false, err
	}
	key, order := next.Parts()
	return isTimer(order) || !bytes.Equal(key, c.Key), nil
}
