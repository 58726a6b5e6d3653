package process

import (
	"errors"
	"fmt"
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/internal/runtime/retry"
	"github.com/weirstream/weir/topology/internal/verbs/call"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// With a key, the function has state and timers. For each record and each timer, the handler loads
// the key's state and timers, calls the function, applies its effects and saves them again.
//
// With the option retry, a key is held while one of its events waits for another try; see retry.go.
// A wake-up is a call of Timer, which tells the handler to look at the timers of a key. It can be
// stored like a record, to wait among the events of a held key.
//
// Without that option, h.held is nil. Its methods Find and Full accept a nil receiver, and then
// report no held key and no limit. errPostponed thus never occurs, and no other method is reached.

// handler runs a function with state and timers.
type handler struct {
	invoker
	store *managed.Store
}

// newKeyed returns the operator with key. policy may be nil.
func newKeyed(v invoker, f *call.Function, policy *retry.Policy) (_ verb.Operator, err error) {
	h, options := &handler{invoker: v}, f.Prepare(v.ctx)
	if h.store, err = f.OpenStore(v.ctx); err != nil {
		return nil, err
	}
	if h.held, err = retry.Open(v.ctx, policy); err != nil {
		return nil, err
	}

	options.Paused = h.paused
	o, err := keyed.New(v.ctx, options, h)
	if err != nil {
		return nil, err
	}
	if policy == nil {
		return &stateful{Operator: o, handler: h}, nil
	}
	return &retrying{stateful{Operator: o, handler: h}}, nil
}

// stateful is the operator with key.
type stateful struct {
	*keyed.Operator
	handler *handler
}

// Process implements verb.Operator.
func (o *stateful) Process(b *record.Batch) error {
	_, err := o.ProcessPart(b, math.MaxInt)
	return err
}

// ProcessPart implements topology.Parted. If the function was asynchronous before the restore, the
// in-flight records of the checkpoint may include wake-ups.
func (o *stateful) ProcessPart(b *record.Batch, bytes int) (rest []record.Record, err error) {
	if err := managed.RestoreWakeups(o.handler.ctx, o.Operator, b); err != nil {
		return nil, err
	}
	return o.Operator.ProcessPart(b, bytes)
}

// Ahead implements step.Ahead. It prefetches the state of the keys of upcoming records.
func (h *handler) Ahead(records []record.Record) int { return h.store.Ahead(records) }

// Record implements keyed.Handler. If the key is or becomes held, r waits among the events of that
// key. If the whole operator pauses, r is repeated afterwards.
func (h *handler) Record(c *keyed.Call, r *record.Record) error {
	// After a flat_map, several records share one offset, so the ID of the event includes the index
	// of r among them (Numbered). That index is part of r's origin, which Detach stores in r.
	if h.events.Numbered() {
		c.Detach(r)
	}

	err := h.admit(c)
	if err == nil {
		err = h.handleRecord(c, nil, r)
	}

	switch {
	case err == nil:
	case errors.Is(err, errPostponed):
		c.Detach(r) // r outlasts this call, and must keep its origin
		return h.held.Append(h.held.Find(c.Key), r)
	case h.ctx.Timed && errors.Is(err, keyed.ErrPaused):
		// With event time, r may come from the queue in which keyed.Operator sorts its input, so
		// ErrPaused cannot hand it back to the subtask. Resume asks for the same call again instead.
		c.Resume([]byte(managed.Postponed))
		return nil
	}
	return err
}

// handleRecord invokes the function for r, and saves the key. k is nil unless the key is held.
func (h *handler) handleRecord(c *keyed.Call, k *retry.Key, r *record.Record) error {
	if err := h.events.Read(&h.event, c.Batch, r); err != nil {
		return err
	}
	if err := h.store.Load(c); err != nil {
		return err
	}
	if err := h.handle(c, k, r); err != nil {
		return err
	}
	return h.store.Save()
}

// Timer implements keyed.Handler. It invokes the function for the key's due timers. If the key is
// or becomes held, a wake-up waits among its events instead. If the whole operator pauses, the
// timer is postponed.
func (h *handler) Timer(c *keyed.Call, tag []byte) error {
	if h.held.Find(c.Key) != nil {
		return h.holdWakeup(c, tag)
	}
	if err := h.store.Load(c); err != nil {
		return err
	}

	err := h.store.Wake(tag, func(name string, at int64) error {
		if err := h.admit(c); err != nil {
			return err
		}
		return h.fire(c, nil, name, at)
	})

	// Postpone and KeepTimer both put back the timer that could not fire. After Postpone, the queue
	// wakes the key again. After KeepTimer it does not, because the held wake-up will do that.
	switch {
	case errors.Is(err, keyed.ErrPaused):
		h.store.Postpone()
	case errors.Is(err, errPostponed):
		h.store.KeepTimer()
		if err := h.holdWakeup(c, tag); err != nil {
			return err
		}
	case err != nil:
		return err
	}
	return h.store.Save()
}

func (h *handler) holdWakeup(c *keyed.Call, tag []byte) error {
	wakeup := managed.Wakeup(c, tag)
	return h.held.Append(h.held.Find(c.Key), &wakeup)
}

// fire invokes the function for a timer of the loaded key. A timer that fails goes to on_error.
func (h *handler) fire(c *keyed.Call, k *retry.Key, name string, at int64) error {
	h.event = invoke.Event{Key: c.Key, Timer: name, Time: at}
	cause := c.Blank()
	err := h.handle(c, k, &cause)
	if err == nil || waits(err) {
		return err
	}
	return step.Fatal(step.Refuse(h.ctx.Reject, &cause, fmt.Errorf("timer %q: %w", name, err)))
}

// handle invokes the function for h.event, and applies all its effects or none. The results derive
// from cause, which is the record of the event, or a blank record for a timer. k is nil unless the
// key is held.
func (h *handler) handle(c *keyed.Call, k *retry.Key, cause *record.Record) error {
	h.store.Describe(&h.event)
	h.event.Tries = k.Tries()
	if err := h.invoke(); h.holdsKey(err) {
		return h.postpone(c, k, err)
	} else if err != nil {
		return err
	}
	if err := h.store.Apply(&h.event, &h.effects); err != nil {
		return err
	}
	for i := range h.effects.Results {
		h.branches.Emit(c, cause, &h.effects.Results[i])
	}
	return nil
}
