package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// When an order of a left join finds its first payment, the join deletes the result (order, null)
// and inserts (order, payment). The two results have different keys, so they may pass different
// subtasks. A later step that sees only the deletion would briefly lose the order. This file marks
// each such change as one half of a replacement, so that the step can wait for the other half.
//
// An outer row is a row of a side whose unmatched rows are emitted, such as the order. h.row is the
// new version of the row that the call changes, and h.old is its previous version. A version that
// does not exist has a nil Value. h.other is the stored row of the other side that they meet.
// h.part is the mark for the results that are emitted next.

// partOfPair returns the mark for the insertion or deletion of the pair of h.row and h.other. The
// first pair of an outer row replaces its unmatched result, and the deletion of its last pair
// brings that result back. h.other.matches must not reflect the change yet.
func (h *regularJoin) partOfPair(c *keyed.Call, deleted bool) change.Part {
	other := h.other.tree.side()
	edge := uint64(flag(deleted, 1)) // the count before the first pair comes, or before the last one goes
	switch {
	case h.updatesOuterRow(): // a pair may also replace another
		return change.Half
	case !h.keepsUnmatched(other):
	case h.other.matches == edge:
		return change.Half
	case !deleted && h.mayPrecedeUnmatched(c):
		// A further pair of h.other is no half, but it may reach a later step before the unmatched
		// result does. It needs a mark only if that result could then displace it.
		return change.Follower
	}
	return change.NoPart
}

// mayPrecedeUnmatched reports whether the date of the new pair may be equal to or earlier than that
// of the unmatched result of h.other. The date is the time by which a later step picks the latest
// row of a key (dating.go). That step could then prefer the unmatched result, while its deletion is
// still on its way.
//
// If results show Kafka timestamps in place of event times (ShowsKafkaTime), the dates are Kafka
// timestamps. The identity of a stream's row begins with its date, and that of a table's row does
// not. If the dates cannot be compared, the result is true.
func (h *regularJoin) mayPrecedeUnmatched(c *keyed.Call) bool {
	switch {
	// since is the time of the stored row, from which its TTL counts.
	case c.Time <= h.other.since:
		return true
	// The first case has compared event times. A Kafka timestamp cannot be compared, because the
	// stored row of a table lacks its exact one.
	case h.OfTable[h.other.tree.side()]:
		return c.ShowsKafkaTime()
	case h.OfTable[h.row.tree.side()]:
		return true
	}
	return record.ReadTime(h.row.id) <= record.ReadTime(h.other.id)
}

// markMove handles an update that changes the join key of an outer row. That update arrives as two
// records, a removal under the old key and an insertion under the new one, and only those have
// e.move set. markMove marks r as such a half, if a later step waits for replacements (MarksMoves).
// The results of r inherit the mark.
func (h *regularJoin) markMove(r *record.Record, e *envelope) {
	if e.move != 0 && h.ctx.MarksMoves && h.keepsUnmatched(r.Side) {
		change.Half.Mark(r)
	}
}

// updatesOuterRow reports whether the call replaces one version of an outer row by another. Both
// versions then have a result, with or without a match.
func (h *regularJoin) updatesOuterRow() bool {
	return h.old.Value != nil && h.row.Value != nil && h.keepsUnmatched(h.row.tree.side())
}

// reviseAlone emits or deletes the result that h.row has without the other side. If an update makes
// an outer row gain its first match or lose its last, that change is half of a replacement.
func (h *regularJoin) reviseAlone(c *keyed.Call) error {
	side := h.row.tree.side()
	had := h.old.Value != nil && h.standsAlone(side, h.old.matches)
	if h.updatesOuterRow() && had != h.standsAlone(side, h.row.matches) {
		h.part = change.Half
		defer h.endPart()
	}
	return h.emitAlone(c, &h.row, had)
}

func (h *regularJoin) endPart() { h.part = change.NoPart }
