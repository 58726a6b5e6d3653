package join

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
)

// This file ends the rows of a regular join. A row of a stream expires a TTL after its time. A row
// of a table normally stays for as long as it can change, and expires only after its final change.
// A timer removes each expired row. A record can arrive before an overdue timer, so it also checks
// each row that it meets.
//
// h.row and h.old are the new and the old version of the row that a call handles, and h.other is
// the row of the other side that they meet. To forget a result is to declare it final. The last
// argument of h.store.save says that the row was stored before, which is always so in this file.

// HasTTL reports whether a side has a join.ttl with a duration. Rows that expire by the option
// final_at (HasDeadline) do not count.
func (s *State) HasTTL() bool { return s.expires() && !s.HasDeadline() }

// pace returns what the join needs of the order and the times of its records; see package pace. A
// record can be too late for a join with final_at, or for one in which the rows of a table read the
// versions of another. Those joins must follow the watermark strictly, which the zero value stands
// for. A regular join that only appends pairs gives the same results in any order.
func (s *State) pace() pace.Needs {
	if s.HasDeadline() || s.Kind == rowsAsOf {
		return pace.Needs{}
	}

	needs := pace.Needs{Flexible: true, TTL: pace.Shortest(slices.Concat(s.TTL[:], s.FinalTTL[:])...)}
	if s.Kind == regular && !s.makesTable() {
		needs.Order = pace.Any
	}
	return needs
}

// ttlOf returns the TTL of a row in milliseconds, or 0 if it has none. A final row of a table has
// its FinalTTL, if the side has one. left_rest extends that for a left row.
func (h *regularJoin) ttlOf(row *storedRow) int64 {
	switch side := row.tree.side(); {
	case h.FinalTTL[side] == 0, !row.isFinal():
		return h.TTL[side]
	case h.mayRest(row):
		return h.FinalTTL[side] + h.Rest
	default:
		return h.FinalTTL[side]
	}
}

// markFinal notes that h.old will never change. It then stays for the rest of its TTL, as a row of
// a stream does. If that TTL has run out already, the row's time is moved so that it expires now,
// and not in the past.
func (h *regularJoin) markFinal(c *keyed.Call) error {
	if h.old.Value == nil {
		return nil
	}

	h.old.wrapped[0] |= finalFlag // rowStore.load has made a copy
	if ttl := h.FinalTTL[h.old.tree.side()]; ttl > 0 {
		h.old.since = max(h.old.since, c.Time-ttl)
		if err := h.setExpiry(c, &h.old); err != nil {
			return err
		}
	}
	return h.store.save(c, &h.old, true)
}

// replaceFinal handles a new row with the key of the final row h.old. It first expires the old row,
// which makes its results final and may take several calls. It then handles r again, as an
// insertion.
func (h *regularJoin) replaceFinal(c *keyed.Call, r *record.Record) error {
	h.row = h.old
	now := c.Time
	// A resting row gets here only if its timer has begun to expire it. Its remaining results get
	// the time of that expiry, so that a later step sorts them before the results of the new row.
	if h.mayRest(&h.row) {
		c.Time = min(now, h.row.since+h.ttlOf(&h.row))
	}
	done, err := h.expire(c)
	c.Time = now
	if err != nil || !done {
		return err
	}

	// The cursor was that of the expiry. The insertion must start at its first match.
	c.Cursor = nil
	return h.Record(c, r)
}

// setExpiry sets the timer of a row. For a row that has not expired yet, the timer may be later
// than the end of the TTL during a backlog; see keyed.Call.FirstCheck.
func (h *regularJoin) setExpiry(c *keyed.Call, row *storedRow) error {
	if row.expired {
		return h.setTimer(c, row, row.since+h.ttlOf(row))
	}
	return h.setTimer(c, row, c.FirstCheck(row.arrival, row.since, h.ttlOf(row)))
}

func (h *regularJoin) setTimer(c *keyed.Call, row *storedRow, at int64) error {
	h.tag = append(append(h.tag[:0], byte(row.tree)), row.id...)
	return c.SetTimer(at, h.tag)
}

// skipExpired reports whether the record of the call must ignore the stored row h.other, because
// they are more than a TTL apart. A timer normally removes such a row first. But a join that takes
// records as they arrive can get one before an overdue timer, or between two calls of a timer. That
// record must not revise a result that later steps take as final.
//
// A row that no further record can meet is marked as expired, and its timer removes it later.
func (h *regularJoin) skipExpired(c *keyed.Call) (bool, error) {
	if other := &h.other; !other.expired {
		// The rows also meet if their Kafka timestamps are within the TTL, whatever their event times
		// are; see arrival.go.
		if h.meetsInKafka(other) {
			return false, nil
		}
		// Aged normally returns c.Time. It corrects for times from before an edit or an upgrade.
		ttl, now := h.ttlOf(other), c.Aged(c.Time)
		// Records come in any order here. One that is ahead of the others must not expire a row
		// that those can still meet, so the time is limited to the estimated watermark.
		if (!h.Ordered || h.arrival) && !h.ctx.Pace.Sorts {
			now = min(now, c.Estimate())
		}
		// The stored row has not expired. The new row may still be more than its own TTL older than
		// the stored one, and then must ignore it. That cannot be told for a record that was queued
		// before an edit changed the source's clock (Carried), because their times do not compare.
		if ttl == 0 || other.since+ttl >= now {
			return !c.Carried() && h.expiredBefore(other, c.FormerSkew()), nil
		}
		// A join that sorts only a backlog (Pace.Sorts) has not limited now to the watermark above.
		// If this record is of a stream, one with an earlier time may follow and still meet the
		// stored row. So the row is skipped, but not marked as expired.
		if h.ctx.Pace.Sorts && !h.OfTable[h.row.tree.side()] {
			return true, nil
		}
		other.expired = true
		h.saveOther()
		if err := h.setExpiry(c, other); err != nil { // the row may have been stored with another TTL
			return false, err
		}
	}
	// The old version of the call's row is about to be replaced, so the timer of h.other will not
	// find it. Their pair must become final here.
	if !h.filters() && h.matched(&h.cause, h.old.with(h.other.half)) {
		h.forget(c, &h.old, &h.other)
	}
	return true, nil
}

// expiredBefore handles two records of streams that have arrived out of order, so that the stored
// row other is the later one. It reports whether h.row would have expired before other came. skew
// extends the TTL, because a stored time of plan version 1 may be off by that much.
func (h *regularJoin) expiredBefore(other *storedRow, skew int64) bool {
	ttl := h.ttlOf(&h.row)
	return h.ctx.Pace.Sorts && h.OfTable == [2]bool{} && ttl > 0 && h.row.since+ttl+skew < h.row.pairTime(other)
}

// Timer implements keyed.Handler. It removes an expired row, whose tree and identity are the tag.
// It postpones the timer if the TTL has not ended yet, or if Kafka may still hold a partner of the
// row.
//
// Three other kinds of timers come here too. An empty tag revises the results after an edit
// (revise.go), unmatchedTag emits unmatched rows after a restore (rejoin.go), and sweepTag removes
// the rows that left_until or right_until has ended (until.go).
func (h *regularJoin) Timer(c *keyed.Call, tag []byte) (err error) {
	if len(tag) == 0 {
		return h.revise(c)
	}
	if tag[0] == unmatchedTag && len(tag) == 2 {
		return h.emitUnmatched(c, treeName(tag[1]))
	}
	if tag[0] >= sweepTag {
		return h.sweeper.fire(c, tag)
	}

	name := treeName(tag[0])
	h.row, err = h.store.load(c, name, tag[1:])
	switch ttl := h.ttlOf(&h.row); {
	case err != nil || h.row.Value == nil:
		return err
	// skipExpired or an earlier call of this timer has already decided that the row leaves.
	case h.row.expired:
	// Under final_at, a row that can no longer change has its timer at its deadline.
	case h.deadline != nil && (h.row.isFinal() || !h.OfTable[name.side()]):
		c.Cursor = nil
	// The row does not expire, as after an edit has removed the TTL.
	case ttl == 0:
		return nil
	case h.row.since+ttl > c.Time:
		return c.Postpone(h.row.since + ttl)
	default:
		if next, stays := c.Stays(h.row.arrival, h.row.since, ttl); stays {
			return c.Postpone(next)
		}
		c.Cursor = nil // any cursor is that of an earlier row with this key
	}

	_, err = h.expire(c)
	return err
}

// expire removes h.row, and makes its results final. done is false if a later call continues.
func (h *regularJoin) expire(c *keyed.Call) (done bool, err error) {
	if h.standsAlone(h.row.tree.side(), h.row.matches) {
		h.forget(c, &h.row, nil)
	} else if h.makesTable() && !h.filters() {
		h.cause = c.Blank()
		if done, err := h.forgetPairs(c); err != nil {
			return false, err
		} else if !done {
			h.row.expired = true
			return false, h.store.save(c, &h.row, true)
		}
	}
	h.indexes.remove(c, &h.row)
	h.row.Value = nil
	return true, h.store.save(c, &h.row, true)
}

// forgetPairs declares all pairs of h.row final. It begins with the stale pairs: those whose right
// row has changed while h.row was resting (rest.go). done is false if a later call continues.
func (h *regularJoin) forgetPairs(c *keyed.Call) (done bool, err error) {
	if done, err := h.endStale(c, h.forget); err != nil || !done {
		return false, err
	}
	// Describing h.row as an insertion lets an index limit the scan to the rows that may match it.
	return h.scan(c, h.changeFrom(half{}), h.forgetPair)
}

// forgetPair declares the pair of h.row and h.other final, if they match. It skips the pair if
// h.other is resting and h.row has changed during that rest; see rest.go.
func (h *regularJoin) forgetPair(c *keyed.Call) error {
	if h.rests(&h.other) && h.OfTable[h.row.tree.side()] { // a stale result must not become final
		if _, stale, err := h.stalePairs(c, &h.other).Get(h.row.id); err != nil || stale {
			return err
		}
	}
	if h.matched(&h.cause, h.row.with(h.other.half)) {
		h.forget(c, &h.row, &h.other)
	}
	return nil
}
