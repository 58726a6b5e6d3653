package deduplicate

import (
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// earlierTable serves order: arrival. One partition may be far ahead of another, so a key can pass
// with a time long before that in the table "passed". Such a record is no duplicate, but it has
// duplicates of its own. The table has a tree for each key, with the other times at which the key has
// passed as entry keys. Each entry has a timer that removes it, whose tag is the entry key.
const earlierTable = "earlier"

// earlierRecord handles a record that is at least within before the last one that has passed.
func (h *handler) earlierRecord(c *keyed.Call, r *record.Record) error {
	duplicate := false
	h.buf = record.AppendTime(h.buf[:0], c.Time-h.within+1)
	err := h.earlier.SelectKey(c.Group, c.Key, nil).Scan(h.buf, func(e btree.Entry) (bool, error) {
		if len(e.Key) != timeSize {
			return false, errCorrupt
		}
		duplicate = record.ReadTime(e.Key)-c.Time < h.within
		return false, nil
	})
	if err != nil {
		return err
	}
	if duplicate {
		h.watchDelay(notice.DelayedDropped, r, c.Time)
		return nil
	}
	h.watchDelay(notice.DelayedPassed, r, c.Time)
	c.Pass(r.Value)
	return h.remember(c, c.Time)
}

// remember stores a time at which the key has passed.
func (h *handler) remember(c *keyed.Call, at int64) error {
	h.buf = record.AppendTime(h.buf[:0], at)
	if err := h.earlier.SelectKey(c.Group, c.Key, nil).Put(btree.Entry{Key: h.buf}); err != nil {
		return err
	}
	return c.SetTimer(h.timers.Removal(at), h.buf)
}

// forget handles the timer of an entry. within may have grown since it was set.
func (h *handler) forget(c *keyed.Call, tag []byte) error {
	if len(tag) != timeSize {
		return errCorrupt
	}
	if expiry := c.Outlast(h.timers.Removal(record.ReadTime(tag))); expiry > c.Time {
		return c.SetTimer(expiry, tag)
	}
	return h.earlier.SelectKey(c.Group, c.Key, nil).Delete(tag)
}
