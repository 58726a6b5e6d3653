package keyed

import (
	"cmp"
	"time"

	"github.com/weirstream/weir/record"
)

// Suppose that a join has a TTL of one day, and a loader writes last year's orders and payments
// within one hour. The watermark then passes a day in seconds. If that alone removed state, an
// order could be gone before the loader has written its payment.
//
// So state is removed only once two conditions hold:
//
//   - The watermark is a TTL beyond the time of the state. Timers ensure that.
//   - A TTL has passed on the wall clock since the state was written, and the job has read every
//     record that reached Kafka until then. This file checks that, and tells a timer that fires too
//     early when to try again.
//
// The second condition applies only if Operator.bothTimes is true, which means that the TTL counts
// Kafka timestamps as well as event times.
//
// In this file, a group is what an aggregate has stored for one key, and a row is a record that a
// join or a deduplication has stored. Two times count as equal if they differ by at most sameTime,
// one minute. The Arrival of a row has its Kafka timestamp (Timestamp) and the time by which it was
// certainly in Kafka (Latest). Each is 0 if it equals the row's own time; see arrival.go.

const (
	// margin is how far the job must read beyond the TTL of some state to remove it regardless of the
	// second condition. Without that limit, a long backlog would keep all its state.
	margin = int64(24 * time.Hour / time.Millisecond)
	// maxGrowth bounds the postponement of a row's timer, as a multiple of the age of the row.
	maxGrowth = 8
)

// readProgress tells how far an operator has handled the records in Kafka, by the wall clock.
type readProgress struct {
	// upTo is a wall-clock time. The operator has handled every record that was in Kafka by then.
	upTo int64
	// caughtUp is when the sources first had no backlog, or 0.
	caughtUp int64
	// backlogFrom is the time of the first row that FirstCheck has got in the current backlog, or 0.
	backlogFrom int64
	// older and newer summarize the recent writes, because a group stores only the Kafka timestamp that its
	// producer has chosen, and not when it was written.
	// New writes go into newer, which replaces older once the TTLs of older have ended.
	older, newer writes
	// started is true once older and newer also cover the writes of earlier attempts.
	started bool
}

// writes summarizes the records that have changed groups while they were behind the wall clock.
// Their groups look older than they are, so Removable holds their removal back.
type writes struct {
	// lag is the most by which the time of such a record was behind the wall clock. kafkaLag is the
	// most by which it was behind the record's Kafka timestamp.
	lag, kafkaLag int64
	// until is when their TTLs have ended on the wall clock.
	until int64
}

// unhandled returns the earliest Kafka timestamp of the records that are still unread in Kafka, or
// that wait in the operator's queue. b.waiting (backlog.go) keeps the timestamps of the latter by
// their places. earliest forgets those before the first place that can still be in the queue.
func (o *Operator) unhandled() int64 {
	written := o.watermark.Front.Written
	if b := o.backlog; !b.isEmpty() {
		return min(written, b.waiting.written.earliest(max(b.waiting.first, o.queue.Next())))
	}
	return written
}

// handled returns the Kafka timestamp up to which the operator has handled all records, limited to
// the years from 1970 to the present.
func (o *Operator) handled() int64 { return min(max(o.unhandled(), 0), o.now) }

// hasBacklog reports whether the operator is still working through old records: the sources have not
// caught up with Kafka, or records of a backlog still wait in the queue. b.end is the last place
// of such a record, so live records that wait after it do not count. isEmpty is true for a nil b.
func (o *Operator) hasBacklog() bool {
	b := o.backlog
	return o.watermark.Front.Current == record.NoTime || !b.isEmpty() && b.waiting.first <= b.end
}

// noteRead updates o.read for a new watermark. It raises upTo by Front.Current, the wall-clock time
// at which no partition had a backlog. That time does not count in the first minute after the
// sources have caught up, because an operator upstream that sorts may still hold the end of a
// backlog.
//
// It also keeps the summaries of writes current. If the first real watermark is behind the wall
// clock, the restored groups count as just written. A summary whose TTLs have ended is dropped.
func (o *Operator) noteRead() {
	r, current := &o.read, o.watermark.Front.Current
	switch {
	case !o.bothTimes, current == record.NoTime:
	case r.caughtUp == 0:
		r.caughtUp = current
	case current-r.caughtUp < sameTime:
	// An Ordered operator may have read records and still hold them for the watermark, for example if
	// their event times are ahead because of a wrong time zone. They are not handled yet.
	case o.opts.Ordered:
		r.upTo = max(r.upTo, current-o.disorder())
	case o.hasBacklog():
		r.upTo = max(r.upTo, min(current, o.unhandled()))
	default:
		r.upTo = max(r.upTo, current)
	}

	if t := o.watermark.Time; !r.started && t > unplaced && t <= record.MaxTime {
		r.started = true
		o.assumeLags(t)
		// A checkpoint does not store when its groups were written, so assume the worst: just now, by
		// records as much as margin behind the watermark.
		if o.now-t > sameTime {
			o.noteWrite(t-margin, t-margin)
		}
	}
	if r.older.until <= r.upTo {
		r.older, r.newer = r.newer, writes{}
	}
	o.endLags()
}

// disorder returns the span of times that may still wait in the queue: from o.passed, before which all
// items have left it, to the greatest time of any record.
func (o *Operator) disorder() int64 {
	passed := max(o.passed, record.Beginning)
	return max(o.watermark.Front.Greatest, passed) - passed
}

// noteWrite notes that a record changes the state now. t is the time from which its TTL runs, and
// written is its Kafka timestamp. Only a record that is behind the wall clock matters.
//
// The note delays the removal of groups (Removable). It is therefore taken only with Pace.Retains,
// which says that no step downstream depends on when exactly an expired group is removed.
func (o *Operator) noteWrite(t, written int64) {
	if lag := o.now - t; lag > sameTime && o.ctx.Pace.Retains {
		w := &o.read.newer
		*w = writes{lag: max(w.lag, lag), kafkaLag: max(w.kafkaLag, written-t), until: o.now + o.ctx.Pace.TTL}
	}
}

// Removable returns the watermark by which groups may be removed, given the real watermark t. The
// result is before t if the slowest partition has not got that far (slowest.go), if the Kafka timestamps
// have not (lags.go), or if records with old times have changed groups within the last TTL.
func (o *Operator) Removable(t int64) int64 { return o.removable(t, record.EndOfTime) }

// removable is Removable for a group whose TTL ends at kafkaEnd by its own Kafka timestamps. Once the
// operator has got that far, the lags of other groups do not keep it.
func (o *Operator) removable(t, kafkaEnd int64) int64 {
	ended := t > record.MaxTime || o.watermark.Time > record.MaxTime && o.backlog.isEmpty()
	// The watermark alone decides if Kafka timestamps do not count, if t is no real time yet, or if
	// the input has ended and no record waits.
	if !o.bothTimes || t < record.MinTime || ended {
		return t
	}

	// watermarkAt is the event time of a partition that lags far behind, or record.EndOfTime.
	handled := o.handled()
	limit := min(t, o.watermarkAt(handled, t))
	if kafkaEnd > o.kafkaProgress() {
		limit = min(limit, o.byKafkaTime(t))
	}
	for _, w := range [...]writes{o.read.older, o.read.newer} {
		// The TTLs of these writes have not ended on the wall clock. Their groups look up to w.lag
		// older than they are, so the limit stays that far behind upTo. bound ends the wait once
		// the job has read margin beyond the TTL.
		if w.until > o.read.upTo {
			bound := min(t, handled-w.kafkaLag) - margin
			limit = min(limit, max(o.read.upTo-w.lag+sameTime, bound))
		}
	}
	return limit
}

// GroupEnd is called for the timer of a group whose TTL ends at the given time. If the result is
// after c.Time, the group must stay, and the timer must be set again for that time. Each
// postponement at least doubles the distance from the end of the TTL, so a backlog fires few timers
// in vain. kafkaEnd is the end by the group's Kafka timestamps, or record.EndOfTime if that is unknown.
func (c *Call) GroupEnd(end, kafkaEnd int64) int64 {
	if end > c.Time {
		return end
	}
	missing := end - c.op.removable(c.Time, kafkaEnd)
	if missing <= 0 {
		return end
	}

	// expected is where the watermark must be for the group to leave, if Removable stays as far
	// behind it as now. It is limited to one TTL after the present.
	expected := min(c.Time+missing, c.op.now+c.op.ctx.Pace.TTL)
	doubled := c.Time + max(c.Time-end, sameTime)
	return max(expected, doubled)
}

// FirstCheck returns the time of the first timer for a row whose TTL begins at since. a is the
// row's Arrival.
//
// That time is normally since+ttl. But in a backlog of old records that have just reached Kafka,
// the watermark gets there long before the row may leave, and the timer would fire in vain. It is
// then set later, by a delay that grows with the span of times that the backlog has covered so far.
// The delay never moves the timer beyond one TTL after the row reached Kafka.
func (c *Call) FirstCheck(a Arrival, since, ttl int64) int64 {
	o, r := c.op, &c.op.read
	if !o.hasBacklog() {
		r.backlogFrom = 0
		return since + ttl
	}
	// No delay is needed if the row reached Kafka at about its own time, if its TTL has already
	// ended on the wall clock, or if it has no real time.
	if a.Latest == 0 || a.Latest+ttl <= o.now || since < record.MinTime {
		return since + ttl
	}

	r.backlogFrom = cmp.Or(r.backlogFrom, since)
	delay := min(a.Latest-since, maxGrowth*min(since-r.backlogFrom, margin))
	return since + ttl + max(delay, 0)
}

// Stays checks the second condition at the top of this file for a row whose timer has fired. since
// is when the row's TTL began, and a is its Arrival. If the row must stay, the caller sets the
// timer again for the time next.
//
// Timers follow the watermark, whose speed is unknown, so next is only a guess at when the
// condition will hold. The timer may have to be postponed several times.
func (c *Call) Stays(a Arrival, since, ttl int64) (next int64, stays bool) {
	o := c.op
	if !o.bothTimes {
		return 0, false
	}

	// until is one TTL after the row reached Kafka. A row that reached Kafka later than its own
	// time (a.Latest) stays until the job has read that far, or the timer has got there.
	until, handled := cmp.Or(a.Latest, a.Timestamp, since)+ttl, o.handled()
	if read := max(o.read.upTo, c.Time, handled-margin); a.Latest > 0 && read < until {
		// Postpone the timer by distance. That grows with the row's age, so that a fast watermark fires
		// few timers in vain, and shrinks as the job's reading approaches until. slackOf, between a
		// second and a minute, keeps it above zero.
		remaining := min(float64(until-read)/float64(ttl), 1)
		distance := int64(maxGrowth*remaining*float64(c.Time-since)) + slackOf(ttl)
		return min(max(c.Time+distance, o.watermark.Time), until), true
	}

	// The row's arrival in Kafka no longer keeps it. But the watermark can still be misleading,
	// because the event times of a partition may run ahead or behind. So three things must reach the
	// end of the TTL: the slowest partition, the handling of a backlog, and the wall clock. missing
	// is the largest of their remaining distances. The row stays at most margin beyond its end.
	end := since + ttl
	missing := end - min(o.watermarkAt(handled, c.Time), end)
	if o.hasBacklog() && handled > 0 {
		missing = max(missing, min(until, o.now)-handled-sameTime)
	}
	// A watermark in the future does not show that a TTL has really passed, so wait for the wall clock
	// too. That is skipped for a row whose own arrival time (until-ttl) lies in the future.
	if until-ttl <= o.now+sameTime {
		missing = max(missing, until-o.now)
	}
	end = max(end, until)
	next = min(c.Time+max(missing, c.Time-end, sameTime), end+margin)
	return next, missing > 0 && next > c.Time
}
