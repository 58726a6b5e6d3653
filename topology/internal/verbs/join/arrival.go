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
// thus ignores a stored row only if it is more than a TTL from the record by both times.
// This file compares the Kafka timestamps, and expiry.go the event times.
//
// h.TTL has the TTL of each side. A table whose current rows have no TTL may instead have a
// FinalTTL, which applies only to its final rows. ttlOf returns the one that applies to a row, or
// 0 if the row has none.

// kafkaTime returns the Kafka timestamp of the row's last record. It is stored in s.arrival only if
// it differs from s.since, the time at which the row's TTL begins.
func (s *storedRow) kafkaTime() int64 { return cmp.Or(s.arrival.Timestamp, s.since) }

// noteArrival notes when the record of the call reached Kafka, if the join has a TTL. h.written
// gets its Kafka timestamp. A row that can expire also stores its arrival, so that later records can
// be compared with it.
//
// For a change of a table, a Kafka timestamp before the due time is ignored. The changes of a row
// are applied in the order of their due times, so none may count as written earlier.
//
// For a record of a stream, Call.NoteUse tracks how far its partition lags. If the sources have
// already read beyond the record's time plus the TTL, the rows that it would match may have expired,
// and a notice reports that.
func (h *regularJoin) noteArrival(c *keyed.Call, side uint8) {
	switch {
	case !h.HasTTL():
	case h.OfTable[side]:
		arrival := c.Arrival(c.Time)
		if arrival.Timestamp < c.Time {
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
		if ttl := h.TTL[1-side]; ttl > 0 && c.IsFarBehind(h.written+ttl) {
			h.ctx.Notices.Add(notice.HistoryMixed, 1)
		}
	}
}

// meetsInKafka reports whether the record of the call and other are within the TTL by their Kafka
// timestamps. It is false if neither row has a Kafka timestamp that differs from its event time,
// because the comparison of the event times then decides alone.
func (h *regularJoin) meetsInKafka(other *storedRow) bool {
	if other.arrival.Timestamp == 0 && h.row.arrival.Timestamp == 0 {
		return false
	}

	apart, ttl := h.written-other.kafkaTime(), h.ttlOf(other)
	// If neither side is a table, the TTL of the record that was written first applies.
	// Otherwise apart stays negative, so a record meets any stored row that was written after it.
	if apart < 0 && h.OfTable == [2]bool{} {
		apart, ttl = -apart, h.ttlOf(&h.row)
	}
	return ttl == 0 || apart <= ttl
}

// hasRightRow reports whether the key has a right row other than h.row. It ignores a row that is
// beyond its TTL for this record, and is still stored only because a record with an earlier Kafka
// timestamp could match it.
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
// alter that, so that the left rows must be visited. That is so for the first right row of the key,
// and when the last one leaves. It is also so if h.row is within the TTL of a left row that was too
// far from all earlier right rows to match them.
func (h *regularJoin) changesLeftRows(c *keyed.Call) (bool, error) {
	// An update replaces one right row by another, so the key has a right row before and after.
	if h.old.Value != nil && h.row.Value != nil {
		return false, nil
	}
	if has, err := h.hasRightRow(c); err != nil || !has {
		return !has, err
	}
	return h.reachesUnmatchedRow(c)
}

// reachesUnmatchedRow reports whether the new right row h.row gives a stored left row its first
// match, although the key has right rows already. In a backlog, records are processed by event time.
// A left row with an old event time and a recent Kafka timestamp is thus stored early, and the next
// right rows may have been written more than a TTL before it. It stays unmatched until a right row
// comes whose Kafka timestamp is close enough.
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
	// The identities of the left rows may begin with the event time. shift converts a Kafka timestamp
	// to that scale, by the difference between the two times in the left row just loaded.
	shift := other.kafkaTime() - record.ReadTime(other.id)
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

// datePair sets the times of result, which joins the new row with the stored row other. Both come
// from streams. It returns a time before which the pair is not due. That is normally the later of the
// times of the rows; see storedRow.pairTime. A join may sort its records always (Ordered), only in a
// backlog (Pace.Sorts), or never. In the last case datePair leaves result as it is, and returns the
// time of the call.
//
// In a join that sorts, if sinks see Kafka timestamps in place of event times (Written.Visible),
// the event time of the pair is at most the later Kafka timestamp of the rows. A pair of records
// that were behind the watermark thus keeps their own time.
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
	} else if !o.Ordered {
		// result keeps the timestamp of the record that happened to come last. SetTimestamp makes
		// that its only time, and discards the separate Kafka timestamp.
		result.SetTimestamp(result.Timestamp)
	}
	return due
}
