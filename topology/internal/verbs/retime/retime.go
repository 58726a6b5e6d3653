// Package retime defines the verb retime, which gives records another event time.
//
// The verb stores nothing. It holds the watermark back by the distance that a record may move into
// the past, and the operators downstream sort the records as they sort those of a source.
package retime

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "retime", Form: verb.Section,
			Doc: "Gives each record another event time, such as the earlier time of a joined pair.",
			Keys: []verb.Property{{
				Name: "from", Required: true,
				Doc: "Expression for the new event time: milliseconds since the epoch, or a time in a string.",
			}, {
				Name: "earlier", Required: true,
				Doc: "How far the new time may be before the old one, such as 30m. " +
					"Operators downstream wait that much longer. A record that moves further can be late.",
			}, {
				Name: "later",
				Doc: "How far the new time may be after the old one; 0s by default. " +
					"A record that moves further goes to on_error.",
			}},
		},
		Compile: compile,
	}
}

func compile(c *verb.Compiler) verb.Compiled {
	section := c.Args.Get("retime")
	if !c.In.Timed {
		c.Errorf(section, "needs an input with event time; give its sources the key time")
	}

	move := &verb.Retiming{From: c.Expression(section.Get("from")), Earlier: c.Duration(section.Get("earlier"), 0)}
	if later := section.Get("later"); later.Given() {
		move.Later = c.Duration(later, 0)
	}

	return verb.Compiled{
		PassesValues: true, OnlyExpressions: true, Retimes: move,
		Traits: verb.Traits{Results: verb.OneAtMost, Idempotent: true, RejectsCleanly: true, PassesRecords: true},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			o := &operator{
				frame: ctx.Frame, from: ctx.Program(move.From),
				earlier: move.Earlier.Milliseconds(), later: move.Later.Milliseconds(),
			}
			o.Operator = ctx.Each(verb.Func(o.move))
			return o, nil
		},
	}
}

// operator changes the time of each record, and holds the watermark back.
type operator struct {
	verb.Operator
	frame *expression.Frame
	from  *expression.Program
	// earlier and later tell how far a record may move in each direction, in milliseconds.
	earlier, later int64
}

// move sets the event time of r. A tombstone keeps its time.
//
// Operators downstream process r when the watermark reaches its due time. Advance moves the
// watermark back by retime.earlier, so move lowers the due time by at most that much. Otherwise r
// could fall behind the watermark, and whether it is late would depend on the timing of the run,
// and not on r alone.
func (o *operator) move(_ *record.Batch, r *record.Record) (keep bool, err error) {
	if r.Value == nil {
		return true, nil
	}

	t, err := o.timeOf(r)
	if err != nil {
		return false, fmt.Errorf("retime.from %s: %w", o.from.Source(), err)
	}

	due := max(t, r.Due()-o.earlier)
	// A stamp carries the due time and the origin. A record without one is due at its timestamp, so
	// it needs a stamp only if it has moved further back than earlier.
	if r.Stamp != nil {
		r.Stamp = &record.Stamp{Due: due, Origin: r.Stamp.Origin}
	} else if due > t {
		r.Stamp = &record.Stamp{Due: due}
	}
	r.Timestamp = t
	return true, nil
}

// timeOf evaluates retime.from. It returns an error for a time that is further ahead than
// retime.later allows.
func (o *operator) timeOf(r *record.Record) (int64, error) {
	o.frame.Load(r)
	v, err := o.from.Eval(o.frame)
	if err != nil {
		return 0, err
	}

	t, err := eventtime.Parse(v, "ms")
	if err == nil && t > r.Timestamp+o.later {
		return 0, fmt.Errorf("%s is more than %v after the event time %s; raise retime.later",
			eventtime.Format(t), duration.Format(time.Duration(o.later)*time.Millisecond), eventtime.Format(r.Timestamp))
	}
	return t, err
}

// Advance implements verb.Timed. It moves the watermark back by retime.earlier. The special
// watermarks stay: those up to record.Beginning+1, which precede all event times, and
// record.EndOfTime.
func (o *operator) Advance(w record.Watermark, _ *record.Batch) (verb.Progress, error) {
	if w.Time > record.Beginning+1 && w.Time < record.EndOfTime {
		w.Time -= o.earlier
	}
	// The front tells operators with a TTL how far Kafka has been read; see package keyed. It must
	// show that results can still come for the earlier time.
	w.Front = w.Front.Pending(w.Time)
	return verb.Progress{Watermark: w}, nil
}
