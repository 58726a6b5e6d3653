package keyed

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// Some handlers cannot finish a record or a timer within its call, as when they wait for a service.
// They keep it, and emit its results later. The methods in this file rebuild the Call for that, so
// that the results get the same due time and origin as if they had been emitted at once.

// Later runs f with a Call whose results are appended to b. f must begin the work on each key with
// Call.ForRecord or Call.ForTimer.
func (o *Operator) Later(b *record.Batch, f func(c *Call) error) error {
	spare := o.out
	o.out, o.outBytes = b.Records, 0
	o.call.op, o.call.Batch, o.call.Cursor = o, b, nil
	o.call.due = record.NoTime
	err := f(&o.call)
	b.Records, o.out = o.out, spare
	return err
}

// ForRecord makes c the call for a record that Detach has prepared, and that has had the given number
// of results so far.
func (c *Call) ForRecord(r *record.Record, emitted uint32) {
	c.Key, c.Group, c.Time, c.cause, c.order, c.emitted = r.Key, r.Group, r.Due(), r, nil, emitted
}

// ForTimer makes c the call for a timer. The name orders the results of timers of the same time.
func (c *Call) ForTimer(key []byte, group record.KeyGroup, at int64, name string) {
	c.op.later = append(append(c.op.later[:0], timerClass), name...)
	c.Key, c.Group, c.Time, c.cause, c.order, c.emitted = key, group, at, nil, c.op.later, 0
	c.setBy = nil
}

// Detach prepares r, which is the record of the call or a copy, to be kept beyond the call. A
// record that comes from the queue has its origin only in c.order, which does not outlast the call.
// Detach therefore copies that origin into a stamp of r, unless r gives the same origin without it.
// Any other record (c.order is nil) needs no preparation.
func (c *Call) Detach(r *record.Record) {
	if c.order == nil {
		return
	}
	o := c.op
	o.origin = r.AppendOrigin(o.origin[:0], o.ctx.Sources)
	if !slices.Equal(o.origin, c.order[1:]) {
		r.Stamp = &record.Stamp{Due: r.Due(), Origin: string(c.order[1:])}
	}
}

// IsAlarm reports whether Call.SetAlarm has caused the call.
func (c *Call) IsAlarm() bool { return len(c.order) > 0 && c.order[0] == alarmClass }
