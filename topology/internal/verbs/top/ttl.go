package top

import (
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// usedTable has the greatest time of each key's records, as record.AppendTime writes it.
const usedTable, timeSize = "used", 8

func renderUsed(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	if len(e.Value) != timeSize {
		return verb.Rendered{}, errCorrupt
	}
	return verb.Rendered{JSON: fmt.Appendf(nil, `{"last_record":%q}`, eventtime.Format(record.ReadTime(e.Value)))}, nil
}

// Compare implements verb.Comparer. A ttl may be added. Weir names the keys of window that have changed.
func (s *State) Compare(stored verb.State) (c verb.Comparison) {
	was, ok := stored.(*State)
	if !ok {
		return verb.Comparison{Refusal: verb.UnknownFormat}
	}
	same := *was
	if !reflect.DeepEqual(was.Window, s.Window) { // other windows may lack form 2
		same.Form = s.Form
	}
	switch same.Window, same.Expires = s.Window, s.Expires; {
	case !reflect.DeepEqual(&same, s):
		before, _ := json.Marshal(was) // nothing in a State can fail to be written
		now, _ := json.Marshal(s)
		c.Refusal = fmt.Sprintf("its state was described as %s and is now described as %s", before, now)
	case was.Expires && !s.Expires:
		c.Refusal = "its lists have timers for their TTL, which cannot be removed; set a long TTL instead"
	case s.Expires && !was.Expires:
		c.Warnings = []string{"the TTL of an existing list begins with the next record of its key"}
	}
	return c
}

// expiring is running with a ttl. Each key in used has one timer. A record compares the times itself,
// so that its result does not depend on whether that timer has fired.
type expiring struct {
	*running
	used verb.Table
	buf  []byte
}

// Ahead implements step.Ahead.
func (h *expiring) Ahead(records []record.Record) int {
	return h.used.Warm(records[:h.running.Ahead(records)], h.ctx.Group)
}

// Record implements keyed.Handler.
func (h *expiring) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}
	if !h.ctx.Timed && (c.Time < 0 || c.Time > record.MaxTime) {
		return fmt.Errorf("the record has the Kafka timestamp %d, so its TTL cannot be measured; give the source event time", c.Time)
	}
	if err := h.Read(c, r); err != nil {
		return err
	}
	if err := h.renew(c); err != nil {
		return step.Fatal(err)
	}
	return h.apply(c, r)
}

// renew notes the time of a record, and removes the list of its key if that has expired.
func (h *expiring) renew(c *keyed.Call) error {
	last, found, err := h.lastUse(c)
	switch {
	case err != nil, found && c.Time <= last:
		return err
	case !found && h.ctx.Timed:
		err = c.SetTimer(h.removal(c.Time), nil)
	case !found: // the list of a record far behind the estimate must not go at once
		err = c.SetTimer(h.removal(max(c.Time, min(c.Estimate(), record.MaxTime))), nil)
	case c.Time-last >= h.ttl:
		err = h.forget(c)
	}
	if err != nil {
		return err
	}
	h.buf = record.AppendTime(h.buf[:0], c.Time)
	return h.used.Put(c.Group, c.Key, h.buf)
}

func (h *expiring) lastUse(c *keyed.Call) (at int64, found bool, err error) {
	stored, found, err := h.used.Get(c.Group, c.Key)
	if err != nil || !found {
		return 0, false, err
	}
	if len(stored) != timeSize {
		return 0, false, errCorrupt
	}
	return record.ReadTime(stored), true, nil
}

// removal returns the time of a key's timer. An estimated watermark gets a margin of one ttl.
func (h *expiring) removal(last int64) int64 {
	if h.ctx.Timed {
		return last + h.ttl - 1
	}
	return last + 2*h.ttl
}

// Timer implements keyed.Handler. Expiry emits nothing.
func (h *expiring) Timer(c *keyed.Call, _ []byte) error {
	last, found, err := h.lastUse(c)
	if found && h.removal(last) > c.Time {
		return c.SetTimer(h.removal(last), nil)
	}
	if err == nil {
		err = h.forget(c)
	}
	if err == nil {
		err = h.used.Delete(c.Group, c.Key)
	}
	return step.Fatal(err)
}
