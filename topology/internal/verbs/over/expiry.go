package over

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// deadline returns when the current key is removed, or record.EndOfTime for never.
func (h *handler) deadline() int64 {
	switch {
	case h.ttl > 0:
		return h.removal(h.head.time)
	case h.ahead > 0 || h.head.settled > h.head.waiting.first: // only the end of the input gets this far
		return record.MaxTime
	}
	return record.EndOfTime
}

func (h *handler) removal(last int64) int64 {
	return expiry.TTL{Millis: h.ttl, Timed: h.ctx.Timed}.Removal(last)
}

// schedule makes sure that a timer fires by the deadline.
func (h *handler) schedule(c *keyed.Call) error {
	at := h.deadline()
	if h.ttl > 0 && !h.ctx.Timed { // a key that is far behind the estimate would be removed at once
		at = max(at, h.removal(min(c.Estimate(), record.MaxTime)))
	}
	if at >= h.head.timer {
		return nil
	}
	h.head.timer = at
	return c.SetTimer(at, nil)
}

// expire handles the expiry timer. The key may have had a record since, or the TTL may have changed.
func (h *handler) expire(c *keyed.Call) error {
	if h.head.rows > 0 && h.deadline() > c.Time {
		h.head.timer = record.EndOfTime
		return h.save(c, h.schedule(c))
	}
	if err := h.forget(c); err != nil {
		return h.save(c, err)
	}
	return h.heads.Delete(c.Group, c.Key)
}

// forget emits the waiting rows of the current key, and removes all its entries but the head.
func (h *handler) forget(c *keyed.Call) error {
	h.head.rows = 0
	if err := h.release(c, true, 0); err != nil {
		return err
	}
	for i := range h.calls {
		if err := h.evict(c, i, record.EndOfTime); err != nil {
			return err
		}
	}
	h.head.reset()
	return nil
}
