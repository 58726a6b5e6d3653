package over

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// With a TTL, a key that has had no record for that long is removed. Each key has one timer for
// that. A record does not move the timer. When it fires, it is set again if the key is still in
// use. Records that still wait for lead get their rows when the key is removed.

// endWithoutTTL returns when the current key is removed if it has no TTL. That is normally never,
// or record.EndOfTime. But a record that waits for lead must get its row when a bounded input ends.
// Such a key gets record.MaxTime, which the watermark passes only then.
func (h *handler) endWithoutTTL() int64 {
	// The operator has a lead (h.ahead is its greatest offset), or the key has a settled record that
	// still waits.
	if h.ahead > 0 || h.head.settled > h.head.waiting.first {
		return record.MaxTime
	}
	return record.EndOfTime
}

// schedule makes sure that the current key has a timer, if it needs one. A timer cannot be removed.
// If an earlier one is needed, head.timer names that one, and handler.Timer ignores the other.
func (h *handler) schedule(c *keyed.Call) error {
	at := h.endWithoutTTL()
	if h.timers.Expires() {
		at = h.timers.FirstTimer(c, h.head.time)
	}
	if at >= h.head.timer {
		return nil
	}
	h.head.timer = at
	return c.SetTimer(at, nil)
}

// expire handles the expiry timer. The key may have had a record since, or the TTL may have changed.
func (h *handler) expire(c *keyed.Call) (err error) {
	end := h.endWithoutTTL()
	if h.timers.Expires() {
		if end, err = h.timers.End(c, h.head.time); err != nil {
			return err
		}
	}

	// The key is still in use. head.rows is 0 if forget has begun to remove the key in an earlier
	// invocation. Such a key skips this check and those below, so that its removal is finished.
	if h.head.rows > 0 && end > c.Time {
		h.head.timer = record.EndOfTime
		return h.save(c, h.schedule(c))
	}
	// The TTL has ended, but GroupEnd may ask to keep the state longer, as when the slowest
	// partition has not got that far. That is not done if there is a lead, because the waiting
	// records get their rows only when the key is removed.
	if next := c.GroupEnd(end, record.EndOfTime); h.head.rows > 0 && h.ahead == 0 && next > c.Time {
		h.head.timer = next
		return h.save(c, c.SetTimer(next, nil))
	}
	if h.rangeIsOpen() && c.Time < record.MaxTime {
		// Each wait doubles the age of the key, so that few timers fire in vain.
		h.head.timer = c.Time + max(c.Time-h.head.time, h.ttl)
		return h.save(c, c.SetTimer(h.head.timer, nil))
	}
	if err := h.forget(c); err != nil {
		return h.save(c, err)
	}
	return h.heads.Delete(c.Group, c.Key)
}

// rangeIsOpen reports whether the current key must stay although its expiry timer has fired. With
// order: arrival, a range can measure Kafka timestamps, while the timer follows event times. The
// watermark then cannot tell whether a later record will still have the key's records in its range.
// So the key stays until both the newest Kafka timestamp and the wall clock are twice the longest
// range (h.ttl) past its last record. A source without event time gets the same margin, because
// Kafka timestamps give only an estimate of progress.
//
// This applies only if every frame is a range of time (h.onlyDurations). h.ttl is then the longest
// range, and not the user's TTL; see plan.measure. head.byKafkaTime is true if the ranges have
// measured the key's last record by its Kafka timestamp, which is head.rangeTime.
func (h *handler) rangeIsOpen() bool {
	if !h.onlyDurations || h.head.rows == 0 || !h.head.byKafkaTime {
		return false
	}
	return min(h.newestRange, h.ctx.Now().UnixMilli())-2*h.ttl < h.head.rangeTime
}

// forget emits the waiting rows of the current key, and removes all its entries but the head. It
// may return errYield, and then continues in the repeated call.
func (h *handler) forget(c *keyed.Call) error {
	h.head.rows = 0
	// No further record will come. So the last time of the key is closed (true), and no row waits
	// for later records (0).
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
