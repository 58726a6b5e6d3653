package keyed

import (
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
)

// A TTL compares the times of records, so its results depend on their order. Suppose that the TTL
// is one hour, and a key has the records of 10:00, 10:50 and 11:40 in different partitions. In that
// order the key never expires. But a job that catches up may read 11:40 before 10:50, and would
// find the key expired.
//
// An operator with pace.Step.Sorts therefore queues the records of a backlog among its timers. When
// an item leaves the queue depends on its time, compared with the watermark and the front
// (record.Front):
//
//   - Before the time up to which timers are due (Operator.limit), all items leave in order.
//   - Before Front.Read, a record leaves if nothing can expire before it.
//   - Before Front.Settled or Front.Released, records overtake the timers that are not due.
//
// A live record does not wait, unless it would find its key expired while a record that is still to
// come can renew that key. Later records of the key then wait behind it.
//
// Records of one time keep their order of arrival. The due times of the changes of one row never fall,
// so sorting keeps those in order; see stage/ascending.go.

// Expirer is a Handler whose keys have a TTL. newBacklog tests for it. Without it a backlog is
// still sorted, but no record waits for a possible renewal of its key.
type Expirer interface {
	// ExpiresAt returns the last time at which the current state of the call's key has not expired,
	// or record.EndOfTime if the key has no state. side is the Side of the record being handled.
	ExpiresAt(c *Call, side uint8) (int64, error)
}

// backlog is the part of an Operator that sorts.
type backlog struct {
	op *Operator
	// expirer may be nil.
	expirer Expirer
	// live tells live records from those of a backlog.
	live liveness
	// waiting summarizes the records in the queue.
	waiting waiting
	// ties restores the order of arrival among the results of one time.
	ties ties
	// marks tells since which checkpoint records have been waiting.
	marks barrierMarks
	// end is the greatest place of a record that was queued as part of a backlog. Live records can wait
	// too, but do not count here. Until the queue is past end, holdBack reports a backlog downstream.
	end int64
	// carrying is true while the queue may have carried records.
	carrying bool
}

// newBacklog returns the backlog of o, and rebuilds its summaries from the records in a restored
// queue. If those were queued by an Ordered operator, before an edit, they become held records
// instead.
func newBacklog(o *Operator) (*backlog, error) {
	b := &backlog{op: o, live: newLiveness(o.ctx.Pace.TTL), end: record.NoTime}
	b.expirer, _ = o.handler.(Expirer)
	b.waiting.byArrival = o.ctx.Pace.Order == pace.ByArrival
	// Every queued record has a sequence number. If the queue has given out none, it has no
	// records.
	if !o.queue.Sequenced() {
		return b, nil
	}

	err := o.queue.Visit(isRecord, b.restore)
	if errors.Is(err, errWasOrdered) {
		b.waiting.forget(b.waiting.count)
		err = o.releaseBuffered()
	}
	return b, err
}

var errWasOrdered = errors.New("the queue has the records of an Ordered operator")

// restore notes a record that the checkpoint has in the queue.
func (b *backlog) restore(it queue.Item) error {
	if _, order := it.Parts(); !hasArrivalOrder(order) {
		return errWasOrdered
	}

	r, err := queuedRecord(&it, b.op.ctx.Sources)
	b.carrying = b.carrying || IsCarried(&r)
	b.add(&r, it.Time)
	b.live.noteBacklog(it.Time)
	b.end = max(b.end, it.Time)
	return err
}

// admit queues the record of the call, or reports that the handler may take it now.
func (b *backlog) admit(c *Call, r *record.Record) (now bool, err error) {
	if c.Carried() {
		return false, b.admitCarried(r)
	}
	return b.admitByTime(c, r)
}

// admitByTime handles a record whose time can be compared with the others. It queues the record, or
// reports that the handler may take it now.
//
//   - A record from the future counts at the time of the records around it. If that time is not
//     known yet, the record waits.
//   - A record without a time, or before Front.Settled, has no earlier record to wait for.
//   - No record waits for the expiry of a key if no result shows that.
//   - A record of a backlog waits, unless its order does not matter.
//   - A live record waits if its key seems expired but may still be renewed.
//
// A record that need not wait by these rules still queues behind the waiting records of its key,
// unless the verb allows any order between two expiries.
func (b *backlog) admitByTime(c *Call, r *record.Record) (now bool, err error) {
	front, place := &b.op.watermark.Front, r.Due()
	if place == unplaced || b.live.isFuture(place, front) {
		place = b.inPresent(r, b.live.present())
		c.moveTo(place)
	}

	undated := place <= record.Initial || !b.op.ctx.Timed && r.Timestamp < 0
	switch {
	case place == unplaced:
		return false, b.push(r, place)
	case undated, place < front.Settled:
	case b.op.ctx.Pace.ExpiryHidden:
		b.live.accepts(place, front) // notes the time, with which a record from the future is compared
	case !b.live.accepts(place, front):
		if free, err := b.needsNoOrder(c); err != nil {
			return false, err
		} else if !free {
			b.end = max(b.end, place)
			return false, b.push(r, place)
		}
		// The order of this record does not matter. With AnyBetweenExpiries it may overtake a
		// waiting record of its key with a later time, so that one such record from another
		// partition does not make the whole key wait. Otherwise it queues behind the waiting
		// records, so that input which arrives in order stays in order.
		last, waits := b.waiting.last(r.Key)
		if !waits || place < last && b.op.ctx.Pace.Order == pace.AnyBetweenExpiries {
			return true, nil
		}
	default:
		if renewable, err := b.mayStillBeRenewed(c, r.Side); err != nil {
			return false, err
		} else if renewable {
			return false, b.push(r, place)
		}
	}

	// The record only waits for the earlier records of its key. If its own place is after them all,
	// their last place is enough, because items of one time and key leave in their order of arrival.
	if last, waits := b.waiting.last(r.Key); waits {
		return false, b.push(r, min(place, last))
	}
	return true, nil
}

// inPresent returns the time at which a record from the future counts, which is one whose time is
// ahead of the wall clock. Its producer probably has a wrong clock, so inPresent returns the
// argument around, which is the time of the neighboring records.
//
// The result of a timer upstream is an exception. It lies in the future because the end of an input
// has fired all timers. It counts no earlier than the wall clock, so that its final change follows
// the backlog of the other inputs.
func (b *backlog) inPresent(r *record.Record, around int64) int64 {
	// The result of a timer has a negative Source. horizon is the last time that is not in the future.
	if r.Source < 0 && r.Due() > b.live.horizon() {
		return max(around, b.live.horizon())
	}
	return around
}

// needsNoOrder reports whether the record of the call has the same effect if it is handled at once
// as if it waited for its turn. That is always so with pace.Any. With pace.AnyBetweenExpiries, it
// is so if no expiry of the key can lie between the record and those that it would overtake.
func (b *backlog) needsNoOrder(c *Call) (bool, error) {
	paced, front := &b.op.ctx.Pace, &b.op.watermark.Front
	if paced.Order != pace.AnyBetweenExpiries || b.expirer == nil {
		return paced.Order == pace.Any, nil
	}

	end, err := b.expirer.ExpiresAt(c, 0) // verbs with AnyBetweenExpiries have only the side 0
	if err != nil {
		return false, err
	}
	isNew := end == record.EndOfTime
	if !isNew && c.Time <= end {
		return true, nil
	}

	// The record would start the state of its key from scratch. That is right only if all earlier
	// records that are still to come would join this state too, and none would renew the old one.
	earliest := front.Settled
	if b.waiting.count > 0 {
		earliest = min(earliest, b.waiting.first)
	}
	return c.Time-paced.TTL < earliest && (isNew || end < earliest), nil
}

// mayStillBeRenewed reports whether the key of the call seems to have expired, although a record
// that is still to come could renew it. Suppose that the key expires at 10:00, and the record of
// the call is of 12:00. Until Front.Settled has passed 10:00, a record of 09:50 may yet arrive, so
// the record of 12:00 must wait.
func (b *backlog) mayStillBeRenewed(c *Call, side uint8) (bool, error) {
	if b.expirer == nil || c.Time <= b.op.watermark.Front.Settled {
		return false, nil
	}
	at, err := b.expirer.ExpiresAt(c, side)
	return at < c.Time && at >= b.op.watermark.Front.Settled, err
}

// push queues r at the given place. If r must stay behind an earlier offset of its key that waits
// at a later place, it gets that place instead.
func (b *backlog) push(r *record.Record, place int64) error {
	behind := b.waiting.predecessor(r)
	// The record counts later than its own time. Call.Outlast and Call.InOrder need to know that.
	if behind > place && b.op.ctx.Timed {
		b.op.call.NoteRenewed(behind)
	}

	// The time record.Beginning is reserved for the records that b.waiting does not count; see leave.
	place = max(place, behind, record.Beginning+1)
	b.add(r, place)
	return b.op.buffer(r, place, b.op.arrivalOrder(r))
}

// add notes a record that enters the queue.
func (b *backlog) add(r *record.Record, place int64) {
	b.waiting.add(r, place)
	b.marks.add(place)
	if written, known := b.op.kafkaPosition(r); known {
		b.waiting.written.add(written, place)
	}
}

// mayLeave reports whether the first item of the queue is a record that can leave although the
// timers of its time are not due yet. Kafka must have no unread record before it, and no record
// that is still to come may be able to renew its key. b may be nil.
func (b *backlog) mayLeave(c *Call) (bool, error) {
	if b.isEmpty() || b.op.queue.Next() >= b.op.watermark.Front.Read {
		return false, nil
	}
	it, err := b.op.queue.Peek()
	if err != nil {
		return false, err
	}
	key, order := it.Parts()
	if !isRecord(order) {
		return false, nil
	}

	r, err := queuedRecord(it, nil)
	if err != nil {
		return false, err
	}
	c.Key, c.Group, c.Time = key, it.Group, it.Time
	renewable, err := b.mayStillBeRenewed(c, r.Side)
	return !renewable, err
}

// leave prepares the call for a record that was taken from the queue. A record from the future, or
// without a time, gets the time at which it counts.
//
// A record may have seemed to be from the future, until the other records turned out to be as far
// ahead. It is then queued again at its own time, and leave reports false.
func (b *backlog) leave(c *Call, r *record.Record, it *queue.Item) (bool, error) {
	q, front, due := b.op.queue, &b.op.watermark.Front, r.Due()
	// The record has overtaken the timers, or is held or resumed. b.waiting does not count it.
	if it.Time == record.Beginning {
		// Note whether the record leaves while earlier records may still come; see Call.released.
		c.released = front.Settled < front.Released && front.Released < record.EndOfTime
		if due == unplaced || b.live.isFuture(due, front) {
			c.moveTo(b.timeFor(r, b.live.greatest))
		}
		return true, nil
	}

	b.waiting.remove(r, it.Time)
	switch {
	// The record has no time of its own.
	case due == unplaced:
		c.moveTo(b.timeFor(r, it.Time))
	// The record keeps its own time: it has waited until that time, is not from the future, or
	// there is no other time to compare it with.
	case due <= max(it.Time, b.live.horizon()), front.Greatest == record.NoTime:
	case !b.live.isFuture(due, front): // all times have turned out to run ahead
		key, order := it.Parts()
		b.add(r, due)
		b.marks.postpone(due)
		return false, q.Push(due, it.Group, key, order, it.Value)
	default:
		c.moveTo(b.timeFor(r, it.Time))
	}
	return true, nil
}

// timeFor returns the time at which a record counts if its own is missing or in the future. That is
// normally the place at which it has waited. If it had no place either, it counts at the earliest
// time that the operator has seen, but not before the items that have left the queue.
func (b *backlog) timeFor(r *record.Record, place int64) int64 {
	switch greatest := b.op.watermark.Front.Greatest; {
	case place != unplaced:
		return b.inPresent(r, place)
	case greatest == record.NoTime:
		return r.Timestamp
	default:
		return max(min(b.live.least, greatest), b.op.passed)
	}
}

// overtake moves some of the records whose places are before the given time to the head of the
// queue, so that they leave ahead of the timers that are not due. It reports false if it is certain
// that the queue has no such record.
func (b *backlog) overtake(before int64) (moved bool, err error) {
	w := &b.waiting
	w.first = max(w.first, b.op.queue.Next())
	if w.count == 0 || w.first >= before {
		return false, nil
	}

	count := 0
	w.first, err = b.op.queue.MoveToFront(w.first, before, isRecord, func(order []byte) []byte {
		count++
		return b.op.renumbered(order)
	})
	w.forget(count)
	return true, err
}

// holdBack returns the watermark to send downstream. It lowers w to the earliest record that still
// waits, and clears Front.Current while a backlog waits, so that later steps keep sorting too.
func (b *backlog) holdBack(w record.Watermark) record.Watermark {
	// No carried record is queued after carriedPlace; see carried.go.
	b.carrying = b.carrying && b.op.queue.Next() <= carriedPlace
	// Report a backlog, so that no live record overtakes the carried records in a later step.
	if b.carrying {
		w.Front.Current = record.NoTime
	}
	if b.waiting.count == 0 {
		b.live.endBacklog()
		b.end = record.NoTime
		return w
	}

	w.Front.Written = b.op.unhandled() // lowered to the Kafka timestamps of the waiting records
	// A record of the backlog still waits, and not only live ones. If the results feed the table of
	// a lookup (Pace.Loads), that table is still loading.
	if b.waiting.first <= b.end {
		w.Front.Current = record.NoTime
		w.Loading = w.Loading || b.op.ctx.Pace.Loads
	}
	w.Loading = w.Loading || b.waiting.first <= record.Initial // the rows of a recomputation
	return w.HeldAt(b.waiting.first - b.delay())
}

// delay returns how long before its place a record with event time may be due. b may be nil.
func (b *backlog) delay() int64 {
	if b == nil || !b.op.ctx.Timed {
		return 0
	}
	return b.waiting.delay
}

// Outlast returns, in the call for a timer, a time by which all records that are due at t have left
// the queue. That can be later than t, because a record may be queued behind an earlier offset of
// its key that has a later time (see push). An Ordered operator can still have such records from
// before the edit that made it Ordered.
func (c *Call) Outlast(t int64) int64 {
	if c.op.opts.Ordered && c.Renewed() > 0 {
		return max(t, c.Renewed())
	}
	return t + c.op.backlog.delay()
}

// isWithinTie reports whether the next item has the same time as the records that have just left.
// The current part should then take it too, so that ties.go can sort their results together. b may
// be nil.
func (b *backlog) isWithinTie() bool {
	return b != nil && b.ties.continuesAt(b.op.queue.Next(), b.op.outBytes)
}

// isEmpty reports whether no record waits. b may be nil.
func (b *backlog) isEmpty() bool { return b == nil || b.waiting.count == 0 }

// isSorting reports whether the next records will probably wait. b may be nil. That is so during a
// backlog, if the verb needs its records by time (pace.ByTime or pace.ByArrival).
func (b *backlog) isSorting() bool {
	return b != nil && b.op.ctx.Pace.Order <= pace.ByArrival && !b.live.isCurrent(&b.op.watermark.Front)
}

// readClock caches the wall clock for a batch, if the operator needs it.
func (o *Operator) readClock() {
	if o.backlog != nil || o.bothTimes {
		o.now = o.ctx.Now().UnixMilli()
	}
	if o.backlog != nil {
		o.backlog.live.now = o.now
	}
}
