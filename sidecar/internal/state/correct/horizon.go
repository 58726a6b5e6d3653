package correct

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// If Kafka has deleted the input up to noon on March 2, a rebuild can compute the daily totals only
// from March 3 on. That time is the horizon, and earlier rows must stay as they are. This file
// decides on which side of it a row lies. The best evidence is a time in the row's key, such as the
// start of its window. Without one, the record's timestamp decides.

// horizon is the time from which a rebuild may change the rows of a topic. The zero value protects
// no row.
type horizon checkpoint.Horizon

// isEarly reports whether the timestamp of r is before the horizon.
func (h horizon) isEarly(r *record.Record) bool { return h != horizon{} && r.Timestamp < h.Time }

// later returns the records after the horizon. It does not change records.
func (h horizon) later(records []record.Record) []record.Record {
	if h == (horizon{}) {
		return records
	}
	return slices.DeleteFunc(slices.Clone(records), func(r record.Record) bool {
		if at := h.timeIn(r.Key); at != "" {
			return at <= h.last()
		}
		return h.isEarly(&r)
	})
}

// timeIn returns the time in a key, as text that can be compared with h.last(). It returns "" if
// the key has no time, or writes it in another format.
func (h horizon) timeIn(key []byte) string {
	if h.Column != "" {
		var members map[string]json.RawMessage
		_ = json.Unmarshal(key, &members) // any other key has no time
		key = members[h.Column]
	}
	if text := strings.Trim(string(key), `"Z`); shapeOf(text) == shapeOf(h.last()) {
		return text
	}
	return ""
}

// last returns h.Last, the latest time that a protected key can have, without its final Z. As text,
// 10:00:00 sorts before 10:00:00.5, whereas 10:00:00Z would sort after it.
func (h horizon) last() string { return strings.TrimSuffix(h.Last, "Z") }

// shapeOf returns a time without its fraction, and with 0 for each digit.
func shapeOf(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return '0'
		}
		return r
	}, text[:min(len(text), len(time.DateTime))])
}

// protects reports whether the row of a key must stay as it is, because it may be older than the
// horizon. want is the row that the correction would write.
//
// An earlier correction may have written an old row again, with a new timestamp. So a timestamp in
// the topic before the horizon shows that a row is old, but a later one does not show that the
// replay had the row's input.
func (p *partition) protects(key []byte, e *entry, want *record.Record) bool {
	h := p.topic.horizon
	if h == (horizon{}) || p.Rewriting { // a rewrite changes no row
		return false
	}

	switch at := h.timeIn(key); {
	case at != "":
		return at <= h.last()
	// The key has no time, so the timestamp of the replay's result decides. If the sink sets that
	// timestamp itself, it tells nothing about the age of the row.
	case e.is(replayed):
		return h.isEarly(want) || p.topic.Use.Timestamp
	// The replay has no result for the key, and the key's last record is older than the horizon.
	case e.is(early):
		return true
	// No key of this topic has a time. The row needs no protection here: if the replay lacks input,
	// Correction.Partial is set, and decide then leaves every key without a result alone.
	case h.Last == "":
		return false
	}
	// The keys of this topic have a time, but this key has none in that format. It stays, and counts
	// as foreign if it has a row.
	if e.have != (fingerprint{}) {
		p.Foreign++
	}
	return true
}
