package keyed

import (
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
)

// The sources of an operator may have different clocks, as when one has local times. Their times then
// tell neither the order of two records nor how far apart those are. The operator takes all records on
// arrival, and only the slowest clock ends a TTL.

const (
	// Clocks agree if they differ by at most minSkew milliseconds, or by the TTL over skewsPerTTL.
	minSkew, skewsPerTTL = 60_000, 100
	// lagPatience bounds how long a record waits for the lag of its source. A restored one brings none.
	lagPatience = time.Second
)

// skew is what an operator with pace.Step.Mixes knows about the clocks of its sources.
type skew struct {
	// millis is the span of those clocks and the wall clock. It is 0 while the clocks agree.
	millis int64
	// restored is the span that the checkpoint had, until all sources have shown that their clocks agree.
	restored int64
	// awaited has the sources whose first records wait for their lag, until the deadline at most. met
	// has all that were awaited.
	awaited, met uint64
	deadline     time.Time
}

// Skewed reports whether the times of the records come from clocks that disagree.
func (c *Call) Skewed() bool { return c.op.skew.millis > 0 }

// WithinOnOtherClock reports whether t is less than the given span from the time of the call, if one of
// them is from the slowest clock and the other from the fastest.
func (c *Call) WithinOnOtherClock(t, span int64) bool {
	apart := max(c.Time-t, t-c.Time) - c.op.skew.millis
	return c.Skewed() && max(apart, -apart) < span
}

// Elapsed returns the time up to which a record of the time t shows that its group has had no other.
// A partition that is behind may still renew the group of a record that waits for it no longer.
func (c *Call) Elapsed(t int64) int64 {
	if c.released && !c.Skewed() {
		t = min(t, max(c.op.watermark.Front.Settled, record.Beginning))
	}
	return c.Aged(t)
}

// Aged returns the time up to which a record of the time t shows that stored rows have aged.
func (c *Call) Aged(t int64) int64 {
	if c.Carried() {
		return record.Beginning
	}
	if !c.Skewed() {
		return t
	}

	o := c.op
	reached := max(min(o.watermark.Time, o.passed), record.Beginning)
	if o.watermark.Front.Current != record.NoTime { // no backlog can renew the key
		reached = max(reached, c.Time-o.skew.millis-minSkew)
	}
	return min(t, reached)
}

func (o *Operator) mixesClocks() bool { return o.ctx.Pace.Mixes && !o.opts.Ordered }

// judgeClocks updates the skew.
func (o *Operator) judgeClocks(lags record.Lags) {
	spread, known := lags.Spread()
	complete := known && !lags.Pending && !lags.History && lags.Measured == lags.Sources
	disagree := spread > max(minSkew, o.ctx.Pace.TTL/skewsPerTTL)
	if complete && !disagree {
		o.skew.restored = 0
	}
	if !lags.Pending {
		o.skew.millis = o.skew.restored
	}
	if disagree {
		o.skew.millis = max(o.skew.millis, max(lags.Greatest, 0)-min(lags.Least, 0))
	}

	o.skew.awaited &^= lags.Measured | lags.Heard
	if o.skew.awaited != 0 && !o.ctx.Now().Before(o.skew.deadline) {
		o.skew.awaited = 0
	}
}

// storeSkew keeps the skew for a restart, after which a quiet source tells no lag.
func (o *Operator) storeSkew() {
	o.queue.DropSkew(o.skew.millis)
	if o.skew.millis > 0 {
		o.storeClock(queue.Clock{Skew: o.skew.millis})
	}
}

// bySlowestClock holds w back, because a quiet partition follows the others whatever its clock is.
func (o *Operator) bySlowestClock(w record.Watermark) record.Watermark {
	millis := o.skew.millis
	if millis == 0 || w.Time == record.EndOfTime {
		return w
	}

	limit := o.ctx.Now().Truncate(time.Second).UnixMilli() - millis
	switch {
	case millis > record.FarFuture, !o.ctx.Pace.Settles: // holding would keep too much state, or delay windows
		limit = w.Time
	case w.Front.Current == record.NoTime: // in a backlog, the watermark may be that of the fastest clock
		limit = min(limit, max(w.Time, record.Beginning)-millis)
	}
	w.Time = min(w.Time, limit)
	w.Front.Settled = min(w.Front.Settled, limit)
	return w
}

// awaitsLag reports whether r must wait for the watermark behind it, which has the lag of its source.
func (b *backlog) awaitsLag(r *record.Record) bool {
	o := b.op
	if !o.mixesClocks() {
		return false
	}

	lags := &o.watermark.Front.Lags
	unknown := record.SourceBit(r.Source) & lags.Sources &^ (lags.Measured | lags.Heard | o.skew.met)
	if unknown != 0 && !lags.Pending && !b.isPunctualAsAll(r) {
		o.skew.awaited |= unknown
		o.skew.met |= unknown
		o.skew.deadline = o.ctx.Now().Add(lagPatience)
	}
	return o.lacksLags()
}

// pushUnjudged queues a record for which awaitsLag is true.
func (b *backlog) pushUnjudged(r *record.Record, place int64) error {
	front := &b.op.watermark.Front
	if place != unplaced && place >= front.Settled && !b.live.accepts(r, place, front) {
		b.end = max(b.end, place)
	}
	return b.push(r, place)
}

// isPunctualAsAll reports whether r has the time of the wall clock, and no source is known to have another.
func (b *backlog) isPunctualAsAll(r *record.Record) bool {
	lags := &b.op.watermark.Front.Lags
	return b.live.isNear(r.Timestamp, b.live.now) && lags.Greatest <= 0 && lags.Least >= 0
}

// lacksLags reports whether the operator cannot tell yet if the clocks of its records agree.
func (o *Operator) lacksLags() bool {
	w := &o.watermark
	return o.mixesClocks() && w.Time < record.EndOfTime && (w.Front.Lags.Pending || o.skew.awaited != 0)
}

// admitSkewed is admit while the clocks disagree.
func (b *backlog) admitSkewed(c *Call, r *record.Record) (now bool, err error) {
	place := r.Due()
	if place == unplaced || place > b.live.horizon() {
		place = b.live.now
		c.moveTo(place)
	}
	b.live.greatest = max(b.live.greatest, place)

	if last, waits := b.waiting.last(r.Key); waits {
		return false, b.push(r, last)
	}
	return true, nil
}

// reportSkew counts a record that the handler takes while the clocks disagree, or may do so.
func (o *Operator) reportSkew() {
	front := &o.watermark.Front
	switch {
	case o.skew.millis > 0:
		o.ctx.Notices.Add(notice.ClockSkew, 1)
	case !front.Lags.History, !o.mixesClocks(), front.Lags.Least == record.EndOfTime:
	case min(o.call.Time, o.watermark.Time)+o.ctx.Pace.TTL < max(o.call.Time, front.Greatest):
		o.ctx.Notices.Add(notice.HistoryMixed, 1)
	}
}
