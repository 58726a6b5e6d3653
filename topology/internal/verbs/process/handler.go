package process

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/step"
)

// handler runs a function with state and timers.
type handler struct {
	invoker
	store *managed.Store
}

// Ahead implements step.Ahead.
func (h *handler) Ahead(records []record.Record) int { return h.store.Ahead(records) }

// Record implements keyed.Handler.
func (h *handler) Record(c *keyed.Call, r *record.Record) error {
	if h.events.Numbered() {
		c.Detach(r)
	}
	if err := h.events.Read(&h.event, c.Batch, r); err != nil {
		return err
	}
	if err := h.store.Load(c); err != nil {
		return err
	}
	if err := h.handle(c, r); h.ctx.Timed && errors.Is(err, keyed.ErrPaused) {
		c.Resume([]byte(managed.Postponed)) // the record returns to the queue
		return nil
	} else if err != nil {
		return err
	}
	return h.store.Save()
}

// Timer implements keyed.Handler. A timer whose invocation fails goes to on_error and is removed.
func (h *handler) Timer(c *keyed.Call, tag []byte) error {
	if err := h.store.Load(c); err != nil {
		return err
	}
	err := h.store.Wake(tag, func(name string, at int64) error {
		h.event = invoke.Event{Key: c.Key, Timer: name, Time: at}
		cause := c.Blank()
		err := h.handle(c, &cause)
		if err == nil || errors.Is(err, keyed.ErrPaused) {
			return err
		}
		return step.Fatal(step.Refuse(h.ctx.Reject, &cause, fmt.Errorf("timer %q: %w", name, err)))
	})
	if errors.Is(err, keyed.ErrPaused) {
		h.store.Postpone()
	} else if err != nil {
		return err
	}
	return h.store.Save()
}

// handle invokes the function for h.event, and applies all its effects or none.
func (h *handler) handle(c *keyed.Call, cause *record.Record) error {
	h.store.Describe(&h.event)
	if err := h.invoke(); err != nil {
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
