package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
)

// An aggregate with a TTL must decide whether a key has gone without a record for a whole TTL. It
// judges by the watermark that the job would have if it merged its partitions by Kafka timestamp,
// as in a live run. But the queue sorts a backlog by event time, because it shares that order with
// the timers. The records of a site whose clock is five hours behind thus come five hours early,
// and the gap between them and the other records of their key would wrongly expire that key.
//
// The slowest partition is the one whose event times lag furthest behind its Kafka timestamps. The
// operator remembers the event time and the Kafka timestamp (Written) of its last record. Assuming
// that this lag stays the same, it can estimate the event time of that partition at any other Kafka
// timestamp. The estimate is used until the partition has been idle for a TTL.
//
// sameTime is one minute, the difference up to which two times count as equal.

// isLoadedWith reports whether two records seem to belong to one bulk load of old data. They do if
// they have the same Kafka timestamp, or if next was written within a minute after last and has an
// old event time. Event times then leap in all partitions, so the lag of one partition means
// nothing, and the ordinary watermark applies.
func isLoadedWith(last, next queue.Times) bool {
	later := next.Written - last.Written
	return later == 0 || later > 0 && later < sameTime && next.Lag() > sameTime
}

// kafkaPosition returns the time at which r would come if all partitions were merged by Kafka
// timestamp. known is false if r has no such timestamp, or if the operator's TTL ignores Kafka
// timestamps (o.bothTimes is false). r may be nil.
func (o *Operator) kafkaPosition(r *record.Record) (written int64, known bool) {
	// The result of a timer has no source. A due time up to unplaced is a marker. Without event
	// time, r.Timestamp is the Kafka timestamp, so r.Written is not needed.
	if !o.bothTimes || r == nil || r.Source < 0 || r.Due() <= unplaced || o.ctx.Timed && !r.Written.Known() {
		return 0, false
	}

	written = o.kafkaTime(r)
	// If the two times of r agree, its due time is comparable with Kafka timestamps too. A record
	// that was behind the watermark then comes at its due time, after the records that preceded it.
	if max(written-r.Timestamp, r.Timestamp-written) <= sameTime {
		written = max(written, r.Due())
	}
	return written, written > 0
}

// ownTime returns the event time of the call's record, even if that is behind the watermark.
// Downstream of a join (Joined), the record is made of two input records, and its due time is used.
func (c *Call) ownTime() int64 {
	if c.op.ctx.Pace.Joined {
		return c.Time
	}
	return min(c.cause.Timestamp, c.Time)
}

// NoteUse must be called for each record that renews a group, or stores a row of a stream. It keeps
// track of the slowest partition. The record replaces the remembered one if it continues the same
// partition or bulk load, if it lags at least as much, or if the remembered one is a TTL old. An
// event time in the future does not count as a continuation.
func (c *Call) NoteUse() {
	o, s := c.op, &c.op.slowest
	written, known := o.kafkaPosition(c.cause)
	if !known {
		return
	}

	next := queue.Times{
		Event: c.ownTime(), Written: min(written, o.now),
		At: record.SourcePartition{Source: c.cause.Source, Partition: c.cause.Partition},
	}
	// A record with an old time may renew a group now. Note that, so that Operator.Removable holds
	// back the removal of groups for a TTL.
	o.noteWrite(c.Time, next.Written)

	// A bulk load counts as continued only by a record before which no earlier one is expected any
	// more (Front.Settled).
	follows := next.At == s.At || isLoadedWith(*s, next) && c.Time <= o.watermark.Front.Settled
	inFuture := next.Event > o.now+sameTime
	// handled is the Kafka timestamp up to which the operator has handled all records.
	outdated := s.Written == 0 || o.handled() >= s.Written+o.ctx.Pace.TTL
	if follows && !inFuture || next.Lag() >= s.Lag() || outdated {
		*s = next
	}
}

// watermarkAt returns the event time that the slowest partition has at the Kafka timestamp written,
// if that is more than a minute before t. The result is at most a day (margin) before t.
//
// Otherwise it returns record.EndOfTime, which sets no limit. It also does so if no slowest
// partition is known, if its last record is a TTL old by then, or if the times belong to one bulk
// load.
func (o *Operator) watermarkAt(written, t int64) int64 {
	s, at := &o.slowest, queue.Times{Event: t, Written: min(written, o.now)}
	behind := s.Lag() - at.Lag()
	if s.Written == 0 || behind <= sameTime || at.Written >= s.Written+o.ctx.Pace.TTL || isLoadedWith(*s, at) {
		return record.EndOfTime
	}
	return t - min(behind, margin)
}

// storeSlowest puts the two times of the slowest partition into the checkpoint. It stores none if
// the event time is at most a minute behind, if the record is a TTL old, or if the input has ended.
func (o *Operator) storeSlowest() {
	var stored queue.Times
	s, ended := &o.slowest, o.watermark.Time > record.MaxTime
	if o.bothTimes && s.Lag() > sameTime && !ended && o.handled() < s.Written+o.ctx.Pace.TTL {
		stored = *s
	}

	// A stored clock can only be raised, so first clear any earlier value that no longer applies.
	// DropOthers also clears any skew but the one given, so it gets the current one (former_skew.go).
	o.queue.DropOthers(o.skew.millis, stored)
	if stored.Written > 0 {
		o.storeClock(queue.Clock{Slowest: stored})
	}
}
