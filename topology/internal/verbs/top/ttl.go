package top

import (
	"reflect"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file compares the stored state of a top with an edited pipeline, and removes the lists of
// keys that expire by ttl or final_at.

// Compare implements verb.Comparer. It refuses stored lists that the edited top cannot use, and
// otherwise tells what happens to their TTL and to their slots. It does not mention changes of the
// option window, because the caller reports those.
func (s *State) Compare(stored verb.State) (c verb.Comparison) {
	was, ok := stored.(*State)
	if !ok {
		return verb.Comparison{Refusal: verb.UnknownFormat}
	}

	c.Refusal = s.difference(was)
	switch {
	case c.Refusal != "":
	// Only packed lists can lose their TTL. For trees, ExpiryRefusal refuses that below.
	case s.endsTTL(was):
		c.Notes = []string{"keys no longer expire"}
	case was.Expires: // the stored keys had ttl or final_at
		c.Refusal = s.ExpiryRefusal(was.KeysState)
	// In the last two cases, the edit adds a first ttl. The restore starts it for packed lists of
	// one row (startsTTL), but not for other lists.
	case s.startsTTL(was):
		c.Notes = []string{"keys now have a TTL, which starts for all stored keys"}
	case s.HasTTL():
		c.Warnings = []string{"the TTL of an existing list begins with the next record of its key"}
	}
	if s.renumbers(was) {
		c.Notes = append(c.Notes, "its rows get their positions as keys at the start")
	}
	return c
}

// difference tells why the lists of was do not fit s, or returns "".
func (s *State) difference(was *State) string {
	switch {
	case was.Table != s.Table:
		return "its input has changed between a stream and a table"
	case was.Timed != s.Timed:
		return "its input has gained or lost event time"
	case was.Input.String() != s.Input.String():
		return was.Input.Mismatch(s.Input)
	case was.FinalRows && !s.FinalRows:
		return "the rows of its input no longer become final"
	case was.Latest != s.Latest:
		return "it has changed between the latest row and the best one"
	case was.Changes != s.Changes, was.Rows != s.Rows, was.Several != s.Several, was.Packed != s.Packed:
		return "its results have another form"
	// Form, the version of the stored bytes, depends on the window. If the window has changed, that
	// explains a different Form, and the caller reports it. Otherwise the format is unknown.
	case was.Form != s.Form && reflect.DeepEqual(was.Window, s.Window):
		return verb.UnknownFormat
	}
	return ""
}

// streamHandler is a handler for a stream without a window.
type streamHandler interface {
	keyed.Handler
	step.Ahead
	// Read ranks a row, and changes no state. apply then offers that row to its list.
	Read(c *keyed.Call, r *record.Record) error
	apply(c *keyed.Call, r *record.Record) error
	// expire removes the list of the key. With final: true, it also tells the downstream operators
	// that the key's results are final.
	expire(c *keyed.Call) error
}

// expiring adds ttl or final_at to a streamHandler.
type expiring struct {
	streamHandler
	*ranking
	keys *expiry.Keys
}

// Ahead implements step.Ahead.
func (h *expiring) Ahead(records []record.Record) int {
	return h.keys.Ahead(records[:h.streamHandler.Ahead(records)])
}

// Record implements keyed.Handler. It applies on_late to a record that is due after its final_at.
// It ranks the row before it renews the key, so that a rejected record changes no state. If the key
// has expired but its timer has not fired yet, the old list is removed first. A tombstone is no
// row of a stream, so it is ignored and renews nothing.
func (h *expiring) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}
	if err := h.ttl.CheckTime(c); err != nil {
		// The record has no valid time. A top that emits a single row for each key treats it as an
		// aggregate does: the record counts, but does not renew the TTL. Any other top rejects it.
		if h.asRows && !h.several {
			return h.streamHandler.Record(c, r)
		}
		return err
	}

	at, err := h.keys.TimeOf(r)
	if err != nil {
		return err
	}
	if cause := expiry.Late(r, at); cause != nil {
		return step.Fatal(h.ctx.Late(r, cause))
	}
	if err := h.Read(c, r); err != nil {
		return err
	}

	// With final_at, at is the last millisecond before the key's deadline. With a plain ttl, the TTL
	// counts from the time of the call.
	if !h.ttl.State().HasDeadline() {
		at = c.Time
	}
	expired, err := h.keys.Renew(c, at)
	if err == nil && expired {
		err = h.expire(c)
	}
	if err != nil {
		return step.Fatal(err)
	}
	return h.apply(c, r)
}

// ExpiresAt implements keyed.Expirer.
func (h *expiring) ExpiresAt(c *keyed.Call, _ uint8) (int64, error) { return h.keys.ExpiresAt(c) }

// Timer implements keyed.Handler. It passes on the timers that renumber or resend a list. A timer
// with startTag begins the TTL of a key that was stored before the top had a TTL. Any other timer
// removes the list if its key has expired.
func (h *expiring) Timer(c *keyed.Call, tag []byte) error {
	switch string(tag) {
	case renumberTag, stage.ResendTag:
		return h.streamHandler.Timer(c, tag)
	case startTag:
		return step.Fatal(h.keys.Start(c))
	}

	due, err := h.keys.Due(c)
	if err == nil && due {
		err = h.expire(c)
	}
	return step.Fatal(err)
}
