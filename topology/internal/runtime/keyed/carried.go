package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
)

// An edit can give a source another clock while the records of a backlog wait. Their times then tell
// neither their place among the new records, nor whether those fill the gaps between them. The restore
// therefore carries them over:
//
//   - They precede all new records, and keep their stored order.
//   - They end no TTL. The TTL of their keys starts again at the time of the wall clock.
//   - Their results are carried too, so the same holds in each later step.

// carriedDue is the due time that marks such a record. A carried result waits at carriedPlace, behind the
// records that its reader has stored, and behind the rows of a scan.
const carriedDue, carriedPlace = record.Initial - 1, record.Initial

// carriedShift moves the place of a stored record before carriedPlace.
const carriedShift = record.MaxTime - record.MinTime + 1

// carry carries the item of r over to another clock.
func carry(it *queue.Item, r *record.Record) {
	it.Time = max(min(it.Time, record.MaxTime)-carriedShift, record.Beginning)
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

// UsedAt returns the time from which a TTL runs, for a record that counts at t.
func (c *Call) UsedAt(t int64) int64 {
	if c.Carried() {
		return c.op.ctx.Now().UnixMilli()
	}
	return t
}

// admitCarried queues a record that has its time from a clock that an edit has replaced.
func (b *backlog) admitCarried(r *record.Record) error {
	b.carrying = true
	b.waiting.add(r, carriedPlace)
	return b.op.buffer(r, carriedPlace, b.op.arrivalOrder(r))
}
