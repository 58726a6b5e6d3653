package call

import (
	"errors"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/step"
)

// This file turns the service's answer for one key, its outcome, into invoke.Effects. A user's Go
// function gives its effects in that form too. The file also handles the events that the service
// has rejected.

// convert sets effects to those of an outcome, and checks the results of each event. The results of
// one event are adjacent, and have its index in Of. branches describes the outputs that a result
// may name. If the results of an event fail its check, convert returns an outcomeError.
func convert(effects *invoke.Effects, o *service.Outcome, branches managed.Outputs) error {
	*effects = invoke.Effects{State: o.State, Results: effects.Results[:0], Timers: effects.Timers[:0]}
	for _, t := range o.Timers {
		effects.Timers = append(effects.Timers, invoke.Timer(t))
	}
	start := 0
	for i := range o.Results {
		r := &o.Results[i]
		effects.Results = append(effects.Results, invoke.Result{Key: r.Key, Value: r.Value, Headers: r.Headers, To: r.To})
		if i+1 < len(o.Results) && o.Results[i+1].Of == r.Of {
			continue
		}
		if err := branches.Check(effects.Results[start:]); err != nil {
			return outcomeError{err}
		}
		start = i + 1
	}
	return nil
}

// finish applies on_error to the rejected records of an entry. It marks the items that the outcome
// covers as done. Those are only the first items of the entry if the service has postponed an
// event, or has handled only some.
func finish(e *entry, o *service.Outcome, reject step.Reject) error {
	for _, r := range o.Rejections {
		if err := reject(&e.items[r.Of].record, rejection(r)); err != nil {
			return err
		}
	}
	for _, it := range e.items[:covered(e, o)] {
		it.done = true
	}
	return nil
}

func rejection(r service.Rejection) error {
	if r.Error == "" {
		return errors.New("the service has rejected the event")
	}
	return errors.New(r.Error)
}
