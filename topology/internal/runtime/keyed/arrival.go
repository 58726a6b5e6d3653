package keyed

import (
	"encoding/binary"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
)

// A TTL that trusted event times alone could lose state. The times may be in another zone, or come
// from an export that writes a week in a second. So a TTL also counts Kafka timestamps: with a TTL
// of one day, Monday's order is still there for Friday's payment if both were written in the same
// minute.
//
// This file gives a handler the time at which a record reached Kafka, which the handler stores with
// its row as an Arrival. It also computes the time against which a handler checks TTLs when it gets
// a record (Elapsed and Aged). removal.go decides when a timer may remove state. All times are in
// milliseconds.

// sameTime is how far the two times of a record may differ and still count as one.
const sameTime = int64(time.Minute / time.Millisecond)

// countsBothTimes reports whether Kafka timestamps count for the TTL of an operator, beside the
// times of its records. They count if the plan asks for it, and for an operator that sorts only its
// backlog. Records from files or a test have no such timestamps.
func countsBothTimes(paced *pace.Step, opts Options) bool {
	return !paced.WithoutKafka && (paced.BothTimes || paced.Sorts && !opts.Ordered)
}

// CountsBothTimes reports whether Kafka timestamps count beside event times.
func (o *Operator) CountsBothTimes() bool { return o.bothTimes }

// kafkaTime returns the Kafka timestamp of r, or its event time if it has none. After a join
// (Pace.Joined), r has the Kafka timestamp of only one of its two records, which may be the earlier
// one. The result is then raised to the event time.
func (o *Operator) kafkaTime(r *record.Record) int64 {
	written := r.KafkaTime()
	if written <= 0 || o.ctx.Pace.Joined {
		return max(written, r.Timestamp)
	}
	return written
}

// Arrival tells when a record has reached Kafka. Each field is 0 if it agrees with the time from
// which the handler counts the record's TTL, normally the event time.
type Arrival struct {
	// Timestamp is the Kafka timestamp.
	Timestamp int64
	// Latest is the time by which the record was in Kafka. It can be after Timestamp, because a
	// producer can set an old Timestamp on a record that it writes now.
	Latest int64
}

// Differs reports whether either field differs from the time at which the record's TTL begins.
func (a Arrival) Differs() bool { return a != Arrival{} }

// Append appends the stored form of a, which is two uvarints.
func (a Arrival) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(a.Timestamp))
	return binary.AppendUvarint(dst, uint64(a.Latest))
}

// CutArrival reads what Arrival.Append has written at the start of stored.
func CutArrival(stored []byte) (a Arrival, rest []byte, ok bool) {
	d := readerOf(stored)
	a.Timestamp = int64(d.Uvarint())
	a.Latest = int64(d.Uvarint())
	return a, d.Rest, !d.Failed
}

// Arrival returns when the record of the call reached Kafka. counted is the time from which the
// handler counts the record's TTL. The result is zero if the two are within a minute of each other,
// so the usual row stores nothing more.
func (c *Call) Arrival(counted int64) (a Arrival) {
	o := c.op
	// Timers and records without a Kafka timestamp have no arrival. The TTL of a carried record
	// starts at the wall clock instead.
	if !o.bothTimes || c.cause == nil || !c.cause.Written.Known() || c.Carried() {
		return a
	}

	// A Kafka timestamp in the future is limited to the wall clock or counted, whichever is later.
	written := min(o.kafkaTime(c.cause), max(o.now, counted))
	if max(written-counted, counted-written) > sameTime {
		a.Timestamp = written
	}

	// A producer can set an old timestamp, so the wall clock is the safer bound for a record that
	// may just have been written: the job has no backlog, or the timestamp is at most a day (margin)
	// old. But the wall clock is not used if the step's timers make rows final (Finalizes), or if it
	// sorts all records (Ordered). Those results must not depend on when the job has read a record.
	isRecent := o.watermark.Front.Current != record.NoTime || written >= o.now-margin
	if isRecent && !o.ctx.Pace.Finalizes && !o.opts.Ordered {
		written = o.now
	}
	if written-counted > sameTime {
		a.Latest = written
	}
	return a
}

// IsFarBehind reports whether the record of the call has just arrived, outside a backlog, although
// the sources have already read a time after t. State that expired at t may then be gone.
func (c *Call) IsFarBehind(t int64) bool {
	// A record that has waited in the queue is passed to the handler in op.stored.
	front, waited := &c.op.watermark.Front, c.cause == &c.op.stored
	return t < front.Greatest && front.Current != record.NoTime && !waited && !c.op.ctx.Pace.WithoutKafka
}

// Elapsed returns the time by which an aggregate judges whether the key of a record has expired. t
// is the time of the record. The result is earlier than t if a slower partition may still have a
// record that renews the key, which would otherwise expire too soon. It is then limited to the event
// time of the slowest partition (watermarkAt), and to the record's own time if the record was behind
// the watermark. For a record that has stopped waiting before its time was settled (released),
// earlier records may still come, so the result is also limited to Front.Settled. The same holds if no
// record waits at all (pace.Step.ExpiryHidden).
func (c *Call) Elapsed(t int64) int64 {
	if written, known := c.op.kafkaPosition(c.cause); known {
		t = min(t, c.op.watermarkAt(written, c.Time))
		if own := c.ownTime(); own < c.Time {
			t = min(t, own)
		}
	}
	if c.released || c.op.ctx.Pace.ExpiryHidden {
		t = min(t, max(c.op.watermark.Front.Settled, record.Beginning))
	}
	return c.Aged(t)
}

// Aged returns the time by which a handler judges whether stored rows have expired for a record of
// the time t. That is normally t. If an edit has changed the clock since the record was queued, t
// cannot be compared with the rows' times, so the result is one at which no row has expired
// (carried.go). If the rows are of plan version 1, their times may be off by FormerSkew, so the
// result is earlier by that much (former_skew.go).
func (c *Call) Aged(t int64) int64 {
	if c.Carried() {
		return record.Beginning
	}
	if skew := c.FormerSkew(); skew > 0 {
		return min(t, c.Time-skew)
	}
	return t
}
