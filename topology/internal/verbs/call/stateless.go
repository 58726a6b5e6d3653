package call

import (
	"errors"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A call without a key has neither state nor timers. This operator only queues each record for the
// dispatcher, which sends the requests, and turns the replies into results.

// stateless is the operator for a call without the option key. Each record gets an entry of its own
// in a request, since there is no key by which to group records.
type stateless struct {
	*dispatcher
	*step.Each
	effects invoke.Effects
	// out receives the results during Poll.
	out *record.Batch
}

var errNeedsKey = errors.New("the reply has state or timers, which requires key in the operator; key: " +
	"key keeps the record's key")

func newStateless(ctx *verb.Context, s *settings) (_ verb.Async, err error) {
	o := new(stateless)
	o.Each = ctx.Each(verb.Func(func(b *record.Batch, r *record.Record) (bool, error) {
		r.Group = ctx.Group(r) // the dispatcher chooses the lane by the key group
		// Remove the record from the batch. Poll emits its results once the reply has arrived.
		return false, o.accept(b, r, o.watermark.Time)
	}))
	o.dispatcher, err = newDispatcher(ctx, s, o, false) // not keyed: one entry for each record
	return o, err
}

// Advance implements verb.Timed. It holds the watermark back for the records that still wait for a
// reply, so that their results are not late downstream.
func (o *stateless) Advance(w record.Watermark, _ *record.Batch) (verb.Progress, error) {
	o.watermark = w
	return verb.Progress{Watermark: o.holdBack(w)}, nil
}

// Poll implements verb.Async.
func (o *stateless) Poll(b *record.Batch) (worked bool, err error) {
	o.out = b
	return o.poll()
}

// open implements handler. There is no state to load into the entry.
func (*stateless) open(*entry) error { return nil }

// apply implements handler. It emits the results of the entry's record, or applies on_error to it.
// Without a key, there is no place to store a retry, a timer or state, so an outcome with one of
// those is an error. A state of null is accepted, because it stores nothing.
func (o *stateless) apply(e *entry, outcome *service.Outcome) error {
	if outcome.Retry != nil {
		return errNeedsRetry
	}
	if len(outcome.Timers) > 0 || outcome.State != nil && string(outcome.State) != "null" {
		return errNeedsKey
	}
	if err := convert(&o.effects, outcome, o.branches); err != nil {
		return err
	}
	for i := range o.effects.Results {
		o.out.Records = append(o.out.Records, o.branches.Record(o.out, &e.first.record, &o.effects.Results[i]))
	}
	return finish(e, outcome, o.ctx.Reject)
}
