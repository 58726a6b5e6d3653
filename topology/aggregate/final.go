package aggregate

import (
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// timers describes a table that Layout.Final adds.
var timers = keyed.QueueTable()

// compileFinal completes layout for the options final and final_at, and returns the latter.
func compileFinal(c *verb.Compiler, layout *Layout) expiry.TTL {
	deadline := expiry.CompileDeadline(c, c.In)
	if deadline.Expires() {
		layout.Life = &Lifetime{TTL: time.Millisecond, By: EventTime}
		layout.DeadlineState = deadline.State().DeadlineState
	}

	layout.Final = expiry.Final(c, layout.Life != nil) && layout.Life != nil
	if !layout.Final {
		return deadline
	}

	if layout.Time {
		c.Errorf(c.Args.Get("emit"), "a key with final rows may expire between two checkpoints; remove emit")
	}
	if layout.Life.By != EventTime {
		c.Errorf(c.Args.Get("ttl_time"), "rows become final by the times of their records; remove ttl_time")
	}
	return deadline
}

// Closes reports whether keys close with the watermark.
func (l *Layout) Closes() bool { return l.HasDeadline() }

// HasTTL reports whether the operator has ttl.
func (l *Layout) HasTTL() bool { return l.Life != nil && !l.HasDeadline() }

// finalizing is an Operator with final rows. The time in the entry of a key decides both when the
// key starts again and when its row is final, so the two cannot disagree.
type finalizing struct {
	*keyed.Operator
	ctx   *verb.Context
	apply step.Func
	clock *clock
	ttl   expiry.TTL
	// deadline is nil without final_at.
	deadline *expiry.Deadline
	// values has the entries with their times in front.
	values verb.Table
	// passed is the watermark of the results.
	passed int64
	result record.Record
}

func newFinalizing(ctx *verb.Context, o *Operator, deadline *expiry.Deadline) (_ verb.Operator, err error) {
	f := &finalizing{
		ctx: ctx, apply: o.apply, clock: o.clock, passed: record.NoTime,
		ttl: expiry.TTL{Millis: o.clock.ttl, Timed: ctx.Timed}, deadline: deadline,
	}
	if f.values, err = ctx.Table(valuesTable); err != nil {
		return nil, err
	}

	f.Operator, err = keyed.New(ctx, keyed.Options{NoKey: errNoKey, Estimates: f.ttl.Estimated()}, f)
	return f, err
}

// Ahead implements step.Ahead.
func (f *finalizing) Ahead(records []record.Record) int { return f.values.Warm(records, f.ctx.Group) }

// Advance implements verb.Timed. The clock follows the timers, so the store keeps their entries.
func (f *finalizing) Advance(w record.Watermark, b *record.Batch) (verb.Progress, error) {
	p, err := f.Operator.Advance(w, b)
	f.clock.watermark, f.passed = p.Watermark.Time, p.Watermark.Time
	return p, err
}

// Barrier implements verb.Operator.
func (f *finalizing) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	if err := f.clock.advance(); err != nil {
		return false, err
	}
	return f.Operator.Barrier(n, b)
}

// Record implements keyed.Handler. It applies on_error itself, because the former row of the key
// is final even if the record fails.
func (f *finalizing) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}

	// A key far behind the estimated watermark would otherwise be a new row with each record.
	if !f.ttl.Timed && r.Timestamp >= 0 {
		f.clock.floor = f.ttl.Floor(c)
		c.Time = max(c.Time, f.clock.floor)
	}

	at := c.Time
	if f.deadline != nil {
		last, err := f.deadline.Last(r)
		if err != nil {
			return err
		}
		if cause := expiry.Late(r, last); cause != nil {
			return step.Fatal(f.ctx.Late(r, cause))
		}
		at, f.clock.lead = last, last-r.Due()
	}

	if err := f.startIfExpired(c, at); err != nil {
		return step.Fatal(err)
	}
	if cause := f.add(c, r); cause != nil {
		return step.Fatal(step.Refuse(f.ctx.Reject, r, cause))
	}
	return nil
}

func (f *finalizing) add(c *keyed.Call, r *record.Record) (err error) {
	defer step.Recover(&err)

	f.result = *r
	keep, err := f.apply.Apply(c.Batch, &f.result)
	if err == nil && keep {
		c.Pass(f.result.Value)
	}
	return err
}

// startIfExpired ends the former row of a key that is about to start from empty state. The record
// counts at the time at.
func (f *finalizing) startIfExpired(c *keyed.Call, at int64) error {
	last, found, err := f.lastUse(c)
	switch {
	case err != nil:
		return err
	case !found: // a key that was stored without a timer leaves the store unannounced
		c.EmitFinal()
	case last == undated: // its timer may have ended
	case !f.clock.expired(c.Group, last, at):
		return nil
	default:
		// The timer is overdue. The row gets its time, so that the readers see no difference.
		now := c.Time
		if f.ttl.Timed {
			c.Time = min(now, max(f.ttl.Removal(last), f.passed))
		}
		err = f.expire(c)
		c.Time = now
	}

	if err != nil {
		return err
	}
	return f.ttl.StartAt(c, at)
}

// Timer implements keyed.Handler.
func (f *finalizing) Timer(c *keyed.Call, _ []byte) error {
	last, found, err := f.lastUse(c)
	if err != nil || last == undated {
		return step.Fatal(err)
	}
	if found {
		if due, err := f.ttl.Due(c, last); !due {
			return step.Fatal(err)
		}
	}

	// A record behind an estimated watermark must not find the distinct values of the final row.
	if t := &f.clock.times[c.Group]; found && !f.ttl.Timed && t.since <= last {
		t.since = last + 1
		if err := f.clock.save(c.Group); err != nil {
			return step.Fatal(err)
		}
	}
	return step.Fatal(f.expire(c))
}

func (f *finalizing) expire(c *keyed.Call) error {
	c.EmitFinal()
	return f.values.Delete(c.Group, c.Key)
}

func (f *finalizing) lastUse(c *keyed.Call) (at int64, found bool, err error) {
	value, found, err := f.values.Get(c.Group, c.Key)
	if err != nil || !found {
		return 0, false, err
	}
	if len(value) < stampSize {
		return 0, false, tooShort(c.Key, value)
	}
	return stampOf(value), true, nil
}
