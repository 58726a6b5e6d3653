package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
)

// A column has local times, and summer time begins. The watermark then leaps by an hour, and with a
// TTL of 30 minutes all groups seem to have expired, although their Kafka timestamps say otherwise.
//
// Each group stores its own Kafka timestamp, with which its next record is compared. But the
// threshold that removes groups from the store can go by only one time, the event time. So the
// operator also remembers the greatest lag, which is the Kafka timestamp minus the event time, of the
// records whose TTLs have not ended by Kafka timestamps. Removal stays that far behind the Kafka
// timestamp that the job has reached.
//
// The lags are kept in two generations. New records go into the second, which replaces the first
// once all TTLs of that have ended. A lag thus counts for one to two TTLs.

// lagSteps is how often in one TTL the end of a generation moves, and with it the stored clocks.
const lagSteps = 10

// NoteWritten must be called for each record that renews a group, whose ttl then runs from the time
// at. It returns the Kafka timestamp that the group must store. That is 0 if the timestamp is within
// a minute of at, or does not count.
//
// The operator need not have event time itself. After a regular join it may have none, and yet the
// timestamps of its records come from a column.
func (c *Call) NoteWritten(at, ttl int64) (written int64) {
	o := c.op
	written, known := o.kafkaPosition(c.cause)
	if !known || !c.cause.Written.Known() || c.Carried() {
		return 0
	}

	// A Kafka timestamp in the future is limited to the wall clock or at, whichever is later.
	written = min(written, max(o.now, at))
	if max(written-at, at-written) <= sameTime {
		written = at
	}
	o.noteLag(at, written, ttl)
	if written == at {
		return 0
	}
	return written
}

// noteLag adds a record to the second generation. It ignores a Kafka timestamp in the future, for
// which the group would stay until the wall clock gets there.
func (o *Operator) noteLag(at, written, ttl int64) {
	lag := queue.Lag{Millis: written - at, Until: written + ttl}
	if newer := &o.lags[1]; written <= o.now+sameTime && newer.Max(lag) != *newer {
		lag.Until += ttl / lagSteps
		*newer = newer.Max(lag)
	}
}

// kafkaProgress returns the Kafka timestamp that the operator has reached. Once the job has
// caught up, that follows the wall clock, so that groups also expire while no record comes.
func (o *Operator) kafkaProgress() int64 { return max(o.handled(), o.read.upTo) }

// assumeLags is called with the first watermark of an attempt. A checkpoint has no lags while the
// two times agree, so this stands in for the records of the restored groups. The watermark may have
// leapt since, but not by more than a day (margin).
func (o *Operator) assumeLags(watermark int64) {
	if o.bothTimes && o.ctx.Timed && o.queue.Latest().Lags == [2]queue.Lag{} && watermark <= o.now+margin {
		at := min(watermark, o.now)
		o.noteLag(at, at, o.ctx.Pace.TTL)
	}
}

// endLags drops the first generation once its TTLs have ended.
func (o *Operator) endLags() {
	if o.lags[0].Until <= o.kafkaProgress() {
		o.lags = [2]queue.Lag{o.lags[1]}
	}
}

// byKafkaTime returns the watermark by which groups have expired by their Kafka timestamps too,
// given the real watermark t. That is t itself unless the two are more than a minute apart. With a
// lag, half a TTL is enough, because a minute could be the whole TTL of a group that is being loaded.
func (o *Operator) byKafkaTime(t int64) int64 {
	limit, reached := t, o.kafkaProgress()
	for _, lag := range o.lags {
		tolerance := sameTime
		if lag.Millis != 0 {
			tolerance = min(sameTime, o.ctx.Pace.TTL/2)
		}
		if behind := reached - lag.Millis; lag.Until > reached && t-behind > tolerance {
			limit = min(limit, behind)
		}
	}
	return limit
}

// storeLags puts the lags into the checkpoint, unless the two times agree or the input has ended.
// Only a watermark shows whether it has leapt away from agreeing times.
func (o *Operator) storeLags() {
	stored, t := o.lags, o.watermark.Time
	agree := stored[0].Millis == 0 && stored[1].Millis == 0
	if agree && t < record.MinTime {
		return
	}

	agree = agree && o.byKafkaTime(t) == t
	if agree || !o.bothTimes || t > record.MaxTime {
		stored = [2]queue.Lag{}
	}
	o.queue.SetLags(o.ctx.Owns, stored)
}
