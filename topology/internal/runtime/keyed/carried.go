package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
)

// An edit can change where a source takes its time from, as from the Kafka timestamp to a field.
// That is called another clock. If records of a backlog wait in the queue at that moment, their
// times cannot be compared with those of new records. Nor does a long gap between two of them show
// that a key was unused for its TTL, because new records may fall into the gap. The restore
// therefore marks them as carried, which has these effects:
//
//   - They precede all new records, and keep their stored order.
//   - They end no TTL. The TTL of their keys starts again at the time of the wall clock.
//   - Their results are carried too, so the same holds in each later step.

// carriedDue is the due time that marks such a record. When the result of a carried record reaches
// a later operator, it is queued there at carriedPlace. It thus leaves after the carried records
// that this operator has restored itself, and after the rows that a backfill emits.
const carriedDue, carriedPlace = record.Initial - 1, record.Initial

// carriedShift moves the place of a stored record before carriedPlace.
const carriedShift = record.MaxTime - record.MinTime + 1

// carry marks the queued record r as carried, and moves its item before all new records. All items
// move by the same distance, so they keep their order.
func carry(it *queue.Item, r *record.Record) {
	it.Time = max(min(it.Time, record.MaxTime)-carriedShift, record.Beginning)
	// The initial rows of a table have no time from either clock, and keep their due time.
	if r.Due() > record.Initial {
		it.Value = withTimes(it.Value, func(t *Times) { t.Due = carriedDue })
	}
}

// IsCarried reports whether r has its time from a former clock.
func IsCarried(r *record.Record) bool { return r.Due() == carriedDue }

// TimeOf returns the due time of a record, or its timestamp if it is carried.
func TimeOf(r *record.Record) int64 {
	if IsCarried(r) {
		return r.Timestamp
	}
	return r.Due()
}

// Carried reports whether the record of the call has its time from a clock that an edit has
// replaced.
func (c *Call) Carried() bool { return c.cause != nil && IsCarried(c.cause) }

// UsedAt returns the time from which the record of the call keeps its key for a TTL. That is t, the
// time of the record, or the wall clock if the record is carried.
func (c *Call) UsedAt(t int64) int64 {
	if c.Carried() {
		return c.op.ctx.Now().UnixMilli()
	}
	return t
}

// admitCarried queues a record that has its time from a clock that an edit has replaced. While
// b.carrying is set, the operator reports a backlog downstream, so that no live record overtakes
// the carried ones in a later step.
func (b *backlog) admitCarried(r *record.Record) error {
	b.carrying = true
	b.waiting.add(r, carriedPlace)
	return b.op.buffer(r, carriedPlace, b.op.arrivalOrder(r))
}
