package join

import (
	"bytes"
	"cmp"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// A record ignores a stored row only if the two are a TTL apart by both their times. This file compares
// their Kafka timestamps.

// kafkaTime returns the Kafka timestamp of the row's last record.
func (s *storedRow) kafkaTime() int64 { return cmp.Or(s.arrival.Timestamp, s.since) }

// noteArrival sets h.written and the arrival of h.row.
func (h *regularJoin) noteArrival(c *keyed.Call, side uint8) {
	switch {
	case !h.HasTTL():
	case h.OfTable[side]:
		arrival := c.Arrival(c.Time)
		if arrival.Timestamp < c.Time { // the changes of a row are in order
			arrival = keyed.Arrival{}
		}
		h.written = cmp.Or(arrival.Timestamp, c.Time)
		if h.FinalTTL[side] > 0 {
			h.row.arrival = arrival
		}
	default:
		h.row.arrival = c.Arrival(h.row.since)
		h.written = h.row.kafkaTime()
		if ttl := h.TTL[1-side]; ttl > 0 && c.IsFarBehind(h.written+ttl) { // its partners may have left
			h.ctx.Notices.Add(notice.HistoryMixed, 1)
		}
	}
}

// meetsInKafka reports whether the record of the call and other are within the TTL by their Kafka
// timestamps. It is false if those tell no more than their event times.
func (h *regularJoin) meetsInKafka(other *storedRow) bool {
	if other.arrival.Timestamp == 0 && h.row.arrival.Timestamp == 0 {
		return false
	}

	apart, ttl := h.written-other.kafkaTime(), h.ttlOf(other)
	if apart < 0 && h.OfTable == [2]bool{} {
		apart, ttl = -apart, h.ttlOf(&h.row)
	}
	return ttl == 0 || apart <= ttl
}

// hasRightRow reports whether the key has a right row other than h.row. It leaves out the rows that stay
// only for records with earlier Kafka timestamps.
func (h *regularJoin) hasRightRow(c *keyed.Call) (has bool, err error) {
	other := &h.other
	err = h.store.tree(c, verb.Right).Scan(nil, func(e btree.Entry) (bool, error) {
		if h.row.tree == verb.Right && bytes.Equal(e.Key, h.row.id) {
			return true, nil
		}
		if err := other.read(e, c.Key); err != nil {
			return false, err
		}
		has = !other.arrival.Differs() || other.since+h.ttlOf(other) >= c.Time || h.meetsInKafka(other)
		return !has, nil
	})
	return has, err
}

// datePair sets the times of a pair of two streams, and returns a time before which it is not due.
// If no sink sees the timestamp, a pair of records behind the watermark keeps their own time in it.
func (o *results) datePair(c *keyed.Call, result *record.Record, row, other *storedRow) (due int64) {
	due = row.pairTime(other)
	switch {
	case o.Ordered:
		result.Timestamp = due
	case !o.ctx.Pace.Sorts:
		return c.Time
	default:
		c.SetDue(due)
	}

	if result.Written.Visible() {
		result.Timestamp = min(due, max(row.kafkaTime(), other.kafkaTime()))
	} else if !o.Ordered { // the timestamp is that of the record that happened to come last
		result.SetTimestamp(result.Timestamp)
	}
	return due
}
