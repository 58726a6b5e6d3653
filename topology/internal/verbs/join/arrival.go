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

// A record has two times: its event time and its Kafka timestamp. With a TTL of one day, Monday's
// order still joins Friday's payment if a bulk load wrote both in the same minute. A regular join
// thus ignores a stored row only if it is a TTL away by both times. This file compares the Kafka
// timestamps, and expiry.go the event times.

// kafkaTime returns the Kafka timestamp of the row's last record.
func (s *storedRow) kafkaTime() int64 { return cmp.Or(s.arrival.Timestamp, s.since) }

// noteArrival notes when the record of the call reached Kafka, if the join has a TTL. h.written
// gets its Kafka timestamp. A row that can expire also stores its arrival, for later records to
// compare. A change of a table never counts as written before its due time. For a stream, a notice
// reports a record that is so far behind that its partners may have expired.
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
		c.NoteUse()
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
	// Of two records of streams, the TTL of the one that was written first counts.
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
		// A row whose two times agree counts for as long as it is stored. Any other row counts only
		// while it is within the TTL by one of its times.
		has = !other.arrival.Differs() || other.since+h.ttlOf(other) >= c.Time || h.meetsInKafka(other)
		return !has, nil
	})
	return has, err
}

// changesLeftRows serves a semi or an anti join without a condition, where a left row only needs to
// know whether its key has any right row. It reports whether the change of the right row h.row can
// alter that, so that the left rows must be visited. The first row that comes and the last one that
// leaves can. So can a new row that is within the TTL of a left row which the others are not.
func (h *regularJoin) changesLeftRows(c *keyed.Call) (bool, error) {
	if h.old.Value != nil && h.row.Value != nil {
		return false, nil
	}
	if has, err := h.hasRightRow(c); err != nil || !has {
		return !has, err
	}
	return h.reachesUnmatchedRow(c)
}

// reachesUnmatchedRow reports whether a left row without a match is within the TTL of h.row by
// Kafka timestamp, and beyond that of the previous right row. In a backlog, a left row with an old
// event time is stored before right rows that are too early to meet it.
//
// Only a join of two streams with a TTL has this case. Their identities begin with a time, so the
// search covers only the left rows between the end of the previous right row's TTL and that of
// h.row.
func (h *regularJoin) reachesUnmatchedRow(c *keyed.Call) (reaches bool, err error) {
	ttl, other := h.ttlOf(&h.row), &h.other
	if ttl == 0 || h.OfTable != [2]bool{} {
		return false, nil
	}

	var bound [timeSize]byte
	end := h.written + ttl
	if found, err := h.loadBefore(c, verb.Left, record.AppendTime(bound[:0], end+1)); err != nil || !found {
		return false, err
	}
	shift := other.kafkaTime() - record.ReadTime(other.id) // an identity may have the event time
	if found, err := h.loadBefore(c, verb.Right, h.row.id); err != nil || !found {
		return false, err
	}

	from := record.AppendTime(bound[:0], other.kafkaTime()+ttl-shift)
	err = h.store.tree(c, verb.Left).Scan(from, func(e btree.Entry) (bool, error) {
		if err := other.read(e, c.Key); err != nil {
			return false, err
		}
		reaches = other.matches == 0 && h.meetsInKafka(other)
		return !reaches && other.kafkaTime() <= end, nil
	})
	return reaches, err
}

// loadBefore sets h.other to the last row of a tree whose identity is below id.
func (h *regularJoin) loadBefore(c *keyed.Call, name treeName, id []byte) (found bool, err error) {
	e, found, err := h.store.tree(c, name).Before(id)
	if err != nil || !found {
		return false, err
	}
	return true, h.other.read(e, c.Key)
}

// datePair sets the times of result, the pair of the new row and the stored row other, both of
// streams. It returns a time before which the pair is not due. That is normally the later of the
// times of the rows; see storedRow.pairTime. A join that never sorts its records leaves result as
// it is, and returns the time of the call.
//
// In any other join, if sinks see Kafka timestamps in place of event times, the event time of the
// pair is at most the later Kafka timestamp of the rows. A pair of records that were behind the
// watermark thus keeps their own time.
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
