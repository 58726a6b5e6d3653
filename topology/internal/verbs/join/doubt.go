package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that one side of a join is a count with a TTL, and that the count of north expires at
// 10:00. Its final change is sent only once the watermark has passed 10:00, some seconds later. A
// record of 10:00:01 on the other side that is processed on arrival can reach the join first. It
// would meet a row that it should no longer find.
//
// Such a record is in doubt, and must wait until the final change has had time to come. Package
// keyed holds a record back if ExpiresAt returns a time before that of the record. So the methods
// in this file return c.Time - 1 for a record in doubt, and record.EndOfTime if nothing can expire.
//
// A row that has changed recently causes no doubt. The planner tells for each side how long after a
// change a row cannot become final, which is called the calm period (pace.Step.Calm).

// ExpiresAt implements keyed.Expirer. A record is in doubt if the other side has a row that is not
// final although its TTL (State.FinalTTL) has passed, so that its final change may be on its way.
// In a semi or an anti join without a condition, a record is also in doubt if all right rows have
// expired.
func (h *regularJoin) ExpiresAt(c *keyed.Call, side uint8) (at int64, err error) {
	at, other := record.EndOfTime, treeName(side).other()
	if h.filters() && h.condition == nil && h.expires() {
		if at, err := h.lastMatchAt(c); err != nil || at < c.Time {
			return c.Time - 1, err
		}
	}

	ttl := h.FinalTTL[other.side()]
	if ttl == 0 {
		return at, nil
	}

	err = h.store.tree(c, other).Scan(nil, func(e btree.Entry) (bool, error) {
		if err := h.other.read(e, c.Key); err != nil {
			return false, err
		}
		if !h.other.isFinal() && h.other.since+ttl < c.Time {
			at = c.Time - 1
		}
		return at == record.EndOfTime, nil
	})
	return at, err
}

// lastMatchAt returns a time before that of the call if the key has right rows, and all have
// expired. A semi or an anti join without a condition asks only whether a right row is stored, so
// an expired one would still count as a match.
func (h *regularJoin) lastMatchAt(c *keyed.Call) (at int64, err error) {
	at = record.EndOfTime
	err = h.store.tree(c, verb.Right).Scan(nil, func(e btree.Entry) (bool, error) {
		err := h.other.read(e, c.Key)
		at = record.EndOfTime
		if ttl := h.ttlOf(&h.other); err == nil && ttl > 0 {
			at = h.other.since + ttl
		}
		return at < c.Time, err
	})
	return at, err
}

// noteChange moves the start of the TTL of h.row, which has just changed, so that the TTL lasts
// through the calm period. Otherwise ExpiresAt would make records wait for a final change that
// cannot come yet. The row stays no longer for it: when its final change comes, markFinal moves the
// start of the TTL at least as far.
func (h *regularJoin) noteChange(c *keyed.Call, side uint8) {
	if ttl := h.FinalTTL[side]; ttl > 0 && h.ctx.Pace.Sorts {
		h.row.since = max(h.row.since, c.Time+h.ctx.Pace.Calm[side]-1-ttl)
	}
}

// A join of two tables stores the end of each row's calm period in deferredTable. endTag is added
// to the side in the key of such an entry, to tell it from a final change that waits.
const endTag = 2

// endKey returns the key in deferredTable of the end of a row's calm period. The parameter row is
// the row's own key. It is needed only for a left row of a foreign-key join, because a join key has
// at most one row in all other cases.
func (h *finalTables) endKey(c *keyed.Call, side uint8, row []byte) []byte {
	h.end = append(h.end[:0], endTag+side)
	if side == verb.Left && h.referrers != nil {
		h.end = append(h.end, row...)
	}
	h.key = verb.AppendKey(h.key[:0], c.Key, h.end)
	return h.key
}

// noteEnd stores the end of the calm period of a row that has just changed. It deletes that entry
// for a row that the join does not store, because it is deleted or has null in its join key.
//
// h.ends is true for a side with final rows, in a join that takes live records on arrival but sorts
// a backlog. Other sides get no entries, and so put no record in doubt. The entry has the last
// millisecond of the period, which is why 1 is subtracted.
func (h *finalTables) noteEnd(c *keyed.Call, side uint8, e *envelope) error {
	switch {
	case !h.ends[side]:
		return nil
	case e.row == nil || e.nullKey || e.nullPart:
		return h.deferred.Delete(c.Group, h.endKey(c, side, e.key))
	}

	var at [timeSize]byte
	return h.deferred.Put(c.Group, h.endKey(c, side, e.key), record.AppendTime(at[:0], c.Time+h.calm[side]-1))
}

// ExpiresAt implements keyed.Expirer.
func (h *finalTables) ExpiresAt(c *keyed.Call, side uint8) (int64, error) {
	inDoubt, err := h.isInDoubt(c, side)
	if inDoubt {
		return c.Time - 1, err
	}
	return record.EndOfTime, err
}

// isInDoubt reports whether a change on the given side must wait. A right change waits if it would
// revise a left row that may have become final. A left change waits if the right row may have
// become final. It need not wait if another left row is sure to keep that right row in the state,
// because a final right row stays while a left row refers to it.
func (h *finalTables) isInDoubt(c *keyed.Call, side uint8) (bool, error) {
	if side == verb.Right {
		return h.hasLeftRow(c, true)
	}
	if ended, err := h.mayHaveEnded(c, verb.Right, nil); !ended {
		return false, err
	}
	kept, err := h.hasLeftRow(c, false)
	return !kept, err
}

// hasLeftRow reports whether the join key has a left row whose calm period is over, if ended is
// true. Otherwise it reports whether the key has a left row that cannot have become final yet.
//
// h.referrers has the left rows of a foreign-key join. It is nil in a join by primary key, where the
// key has at most one left row, and isReferred tells whether that exists.
func (h *finalTables) hasLeftRow(c *keyed.Call, ended bool) (found bool, err error) {
	matches := func(row btree.Entry) (bool, error) {
		may, err := h.mayHaveEnded(c, verb.Left, row.Key)
		found = may == ended
		return !found, err
	}

	if h.referrers != nil {
		err = h.referrers.SelectKey(c.Group, c.Key, nil).Scan(nil, matches)
		return found, err
	}
	if referred, err := h.isReferred(c); !referred {
		return false, err
	}
	_, err = matches(btree.Entry{})
	return found, err
}

// mayHaveEnded reports whether the calm period of a row is over, so that it may have become final.
func (h *finalTables) mayHaveEnded(c *keyed.Call, side uint8, row []byte) (bool, error) {
	at, found, err := h.deferred.Get(c.Group, h.endKey(c, side, row))
	return found && len(at) == timeSize && record.ReadTime(at) < c.Time, err
}
