package deduplicate

import (
	"cmp"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// earlierTable holds the passages of a key other than its last one. It is needed if records are
// handled out of order, as with order: arrival. One partition may then be far ahead of another, so
// a key can pass with a time long before that in the table "passed". Such a record is no duplicate,
// but it has duplicates of its own.
//
// The table has a tree for each key. The key of an entry is passage.at, and its value is the rest
// of the encoded passage; see passage.go. Each entry has a timer that removes it, whose tag is the
// whole passage.
const earlierTable = "earlier"

// repeatsEarlier reports whether next is a duplicate of a record that has passed before the last one.
func (h *handler) repeatsEarlier(c *keyed.Call, last, next passage) (repeats bool, err error) {
	// The usual case needs no search: next is the key's latest record, and its Kafka timestamp is a
	// whole period after those of all stored passages.
	if next.at > last.at && next.kafkaTime()-cmp.Or(last.newest, last.kafkaTime()) >= h.within {
		return false, nil
	}

	// The tree is sorted by the field at, so a search by Kafka timestamp must read all entries. If
	// neither last nor next has a Kafka timestamp stored apart from that field, one entry decides:
	// the first whose time is later than a period before next.
	var from []byte
	if last.arrival.Timestamp == 0 && last.newest == 0 && next.arrival.Timestamp == 0 {
		from = record.AppendTime(nil, next.at-h.within+1)
	}
	err = h.earlier.SelectKey(c.Group, c.Key, nil).Scan(from, func(e btree.Entry) (bool, error) {
		h.buf = append(append(h.buf[:0], e.Key...), e.Value...)
		earlier, err := readPassage(h.buf)
		repeats = distance(earlier.at, next.at) < h.within || h.repeatsInKafka(c, earlier, next)
		return !repeats && from == nil, err
	})
	return repeats, err
}

// remember stores a passage that is not the last one of the key.
func (h *handler) remember(c *keyed.Call, p passage) error {
	h.buf = p.append(h.buf[:0])
	entry := btree.Entry{Key: h.buf[:timeSize], Value: h.buf[timeSize:]}
	if err := h.earlier.SelectKey(c.Group, c.Key, nil).Put(entry); err != nil {
		return err
	}
	return c.SetTimer(h.timers.Removal(p.at), h.buf)
}

// forget handles the timer of an entry in earlierTable. It deletes the entry, or sets a later timer
// if duplicates can still come. That is so after an edit has raised the option within, and while a
// duplicate may wait in the operator's queue (c.Outlast) or unread in Kafka (c.Stays).
func (h *handler) forget(c *keyed.Call, tag []byte) error {
	p, err := readPassage(tag)
	if err != nil {
		return err
	}
	if expiry := c.Outlast(h.timers.Removal(p.at)); expiry > c.Time {
		return c.SetTimer(expiry, tag)
	}
	if next, stays := c.Stays(p.arrival, p.at, h.within); stays {
		return c.SetTimer(next, tag)
	}
	return h.earlier.SelectKey(c.Group, c.Key, nil).Delete(tag[:timeSize])
}
