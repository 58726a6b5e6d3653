package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
)

// An input without event time has a watermark too, which follows the wall clock while the topic is
// quiet. Timers must not expire keys merely because nothing arrives. They therefore follow the
// estimate, which is that watermark, but at most the greatest Kafka timestamp so far.
//
// Each key group stores the estimate, because the first records after a restart precede the first
// watermark.

// Estimate returns the time up to which the timers of an operator without event time are due. With
// Options.Estimates, it does not fall at a restart.
func (c *Call) Estimate() int64 { return c.op.estimateOf(c.Group) }

// estimateOf returns the estimate, but at least the one that the key group has stored.
func (o *Operator) estimateOf(group record.KeyGroup) int64 {
	if stored := o.queue.Clock(group).Estimate; stored > 0 {
		return max(o.estimate(), stored)
	}
	return o.estimate()
}

// estimate returns the estimate of this attempt, without the stored ones. If records may wait for a
// TTL, or if the operator settles, that is the time before which all items have left the queue.
func (o *Operator) estimate() int64 {
	if o.ctx.Pace.TTL > 0 || o.settles() { // the watermark may be beyond records that still wait
		return o.passed
	}
	return min(o.watermark.Time, o.newest, record.MaxTime)
}

// Renewed returns the latest time that was passed to NoteRenewed for the call's key group, or 0. A
// TTL timer uses it to avoid a state lookup. If that time is too old to keep any key alive, the timer
// need not check whether its own key was renewed.
func (c *Call) Renewed() int64 { return c.op.queue.Clock(c.Group).Renewed }

// NoteRenewed stores a renewal for the call's key group: a record was treated as if it had the time
// at, which is later than its own time. That happens if its timestamp is far behind the estimate, so
// that its key would expire too soon. It also happens if the record must wait in the queue behind an
// earlier offset with a later time.
func (c *Call) NoteRenewed(at int64) { c.op.queue.RaiseClock(c.Group, queue.Clock{Renewed: at}) }

// storeClock raises the stored times of all key groups of the subtask to those in clock.
func (o *Operator) storeClock(clock queue.Clock) {
	for group := range record.KeyGroup(o.ctx.Groups) {
		if o.ctx.Owns(group) {
			o.queue.RaiseClock(group, clock)
		}
	}
}
