package keyed

import "github.com/weirstream/weir/record"

// Each row with a TTL stores when it reached Kafka (arrival.go). State of plan version 1 has only
// one number for the operator, the skew: how far apart the clocks of its sources were. An operator
// that restores such a skew extends its TTLs by it, so that no row of that version expires early.
// It does so for one TTL after the restore.

// formerSkew is a restored skew. millis is its size, and until is the wall-clock time at which it
// ends, one TTL after the restore.
type formerSkew struct{ millis, until int64 }

// restoreSkew takes over the skew in the checkpoint, unless the operator is Ordered. It ignores a
// skew beyond record.FarFuture (26 hours), because the clocks of two time zones differ by no more.
func (o *Operator) restoreSkew() {
	if millis := o.queue.Latest().Skew; millis > 0 && millis <= record.FarFuture && !o.opts.Ordered {
		o.skew = formerSkew{millis: millis, until: o.ctx.Now().UnixMilli() + o.ctx.Pace.TTL}
	}
}

// FormerSkew returns by how many milliseconds the time of a row without an Arrival may be off.
func (c *Call) FormerSkew() int64 { return c.op.skew.millis }

// allowForSkew returns w, held back by the skew so that timers fire later. It holds w back only with
// Pace.Settles. Without that, a window may depend on this watermark, and would be delayed too.
//
// It drops the skew once the sources have been without a backlog at or after formerSkew.until, or
// the input has ended.
func (o *Operator) allowForSkew(w record.Watermark) record.Watermark {
	if w.Front.Current >= o.skew.until || w.Time == record.EndOfTime {
		o.skew = formerSkew{}
	} else if o.ctx.Pace.Settles {
		w.Time = max(w.Time, record.Beginning) - o.skew.millis
		w.Front.Settled = min(w.Front.Settled, w.Time)
	}
	return w
}
