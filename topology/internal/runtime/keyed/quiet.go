package keyed

import "github.com/weirstream/weir/record"

// QuietUntil returns, in the call for an event-time timer, a time up to which the key has no further
// record. The watermark has passed that time, so the timer may do the work of later timers that have
// no results. The time is at least c.Time, and adding a duration to it cannot overflow.
func (c *Call) QuietUntil() int64 {
	o := c.op
	// Nothing beyond c.Time is certain if records come on arrival, if a buffered record may be due
	// later, or if the watermark has not passed c.Time.
	if !o.opts.Ordered || o.lastDue > c.Time || o.watermark.Time <= c.Time {
		return c.Time
	}
	return max(c.Time, min(o.watermark.Time-1, -record.Beginning))
}
