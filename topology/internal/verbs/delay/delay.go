// Package delay defines the verb delay, which holds each record until a time that the record gives.
//
// The records wait in the queues of package keyed, one item for each, so a key can have any number
// of them. With event time, a record takes its release as its event time, and waits for the
// watermark like any record that is sorted. On the wall clock, it waits among the alarms.
package delay

import (
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/verb"
)

// Name is the name of the verb.
const Name = "delay"

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: Name, Form: verb.Section,
			Doc: "Holds each record until its time, which becomes its timestamp. " +
				"The records of a key leave in the order of those times. Tombstones are dropped.",
			Keys: []verb.Property{{
				Name: "until", Required: true, Changeable: true,
				Doc: "Expression for the time: milliseconds since the epoch, or a time in a string. " +
					"A record does not wait if that is null or has passed.",
			}, ordering.ClockProperty()},
		},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

func compile(c *verb.Compiler) verb.Compiled {
	section := c.Args.Get(Name)
	until, onWallClock := c.Expression(section.Get("until")), ordering.OnWallClock(c, section)
	state := &State{Form: 1, Timed: c.In.Timed, Buffered: keyed.ValuesOf(&c.In)}

	// The traits do not promise one result for each record (verb.OneAtMost). Weir would then let the
	// offsets decide which record of a key is the last, although the times decide.
	compiled := verb.Compiled{
		PassesValues: true, State: state, Time: verb.OnArrival, IgnoresEventTime: onWallClock,
		Traits: verb.Traits{RejectsCleanly: true, OpaqueValues: true},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			times := releaseTimes{frame: ctx.Frame, until: ctx.Program(until)}
			if ctx.Timed {
				return newInEventTime(ctx, times)
			}
			o, err := keyed.New(ctx, keyed.Options{Alarms: true, Release: release}, &byWallClock{ctx: ctx, times: times})
			return holder{o}, err
		},
	}
	if !state.Timed {
		compiled.Traits.Nondeterminism = &verb.Nondeterminism{
			Kind: ordering.WallClockTimers, Cause: section,
			Text: "Records leave by the wall clock. In a replay, those whose time has passed leave as they arrive.",
		}
	}
	return compiled
}

// releaseTimes evaluates delay.until.
type releaseTimes struct {
	frame *expression.Frame
	until *expression.Program
}

// of returns the time until which r must wait, or record.NoTime if it need not.
func (t releaseTimes) of(r *record.Record) (int64, error) {
	t.frame.Load(r)
	v, err := t.until.Eval(t.frame)
	at := record.NoTime
	if err == nil && !v.IsNull() {
		at, err = eventtime.Parse(v, "ms")
	}
	if err != nil {
		return 0, fmt.Errorf("delay.until %s: %w", t.until.Source(), err)
	}
	return at, nil
}

// holder is the operator for an input without event time.
type holder struct{ *keyed.Operator }

// AlarmsHoldRecords makes a bounded run wait until all records have left, and a rebuild stop the clock;
// see task/finite.go.
func (holder) AlarmsHoldRecords() {}

// byWallClock is the keyed.Handler for an input without event time.
type byWallClock struct {
	ctx   *verb.Context
	times releaseTimes
	// now is the latest reading of the wall clock. It does not fall if the clock is set back.
	now int64
}

// Record implements keyed.Handler. A record whose time has passed is stored too, so that it cannot
// overtake one of its key that is due and has not left yet.
func (h *byWallClock) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}
	at, err := h.times.of(r)
	if err != nil {
		return err
	}
	h.now = max(h.now, h.ctx.Now().UnixMilli())
	// In the replay of weir verify, a record leaves only if it has left the job.
	held := h.ctx.Verified.HeldFrom(c.Key)
	if at >= held {
		return nil
	}
	return c.Delay(r, min(max(at, h.now), held-1))
}

// Timer implements keyed.Handler. The verb sets no timers.
func (*byWallClock) Timer(*keyed.Call, []byte) error { return nil }

// release emits a record as if Kafka had got it now, so that TTLs downstream count from here.
func release(c *keyed.Call, r *record.Record) {
	r.Timestamp, r.Stamp, r.Written = c.Time, nil, 0
	c.EmitLike(r, format.Copy(c.Batch, r.Value))
}

// inEventTime is the operator for an input with event time.
type inEventTime struct {
	// postponer gives the records their new times, by which sorter then queues them.
	postponer verb.Operator
	sorter    *keyed.Operator
}

func newInEventTime(ctx *verb.Context, times releaseTimes) (verb.Operator, error) {
	ctx.Presorted = false // the new times are in no order
	sorter, err := keyed.New(ctx, keyed.Options{Ordered: true}, passer{})
	return &inEventTime{postponer: ctx.Each(verb.Func(times.postpone)), sorter: sorter}, err
}

// postpone raises the event time and the due time of r to its release.
func (t releaseTimes) postpone(_ *record.Batch, r *record.Record) (keep bool, err error) {
	if r.Value == nil {
		return false, nil
	}
	at, err := t.of(r)
	if err != nil {
		return false, err
	}
	if r.Stamp != nil && r.Stamp.Due < at {
		r.Stamp = &record.Stamp{Due: at, Origin: r.Stamp.Origin}
	}
	r.Timestamp = max(r.Timestamp, at)
	return true, nil
}

// Process implements verb.Operator.
func (o *inEventTime) Process(b *record.Batch) error {
	if err := o.postponer.Process(b); err != nil {
		return err
	}
	return o.sorter.Process(b)
}

// Advance implements verb.Timed.
func (o *inEventTime) Advance(w record.Watermark, b *record.Batch) (verb.Progress, error) {
	return o.sorter.Advance(w, b)
}

// Barrier implements verb.Operator.
func (o *inEventTime) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	return o.sorter.Barrier(n, b)
}

// passer is a keyed.Handler that emits each record with the time at which it leaves. For a late
// record, that is its due time, so that no step downstream takes the result for late.
type passer struct{}

// Record implements keyed.Handler.
func (passer) Record(c *keyed.Call, r *record.Record) error {
	c.Emit(format.Copy(c.Batch, r.Value), c.Time)
	return nil
}

// Timer implements keyed.Handler. The verb sets no timers.
func (passer) Timer(*keyed.Call, []byte) error { return nil }
