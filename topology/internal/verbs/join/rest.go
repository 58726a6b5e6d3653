package join

import (
	"bytes"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that a query joins each order with a table b by the order's amount, and sums over the
// matches. SQL can plan that as a join of the distinct amounts with b, followed by a sum for each
// amount. If the amount 5 expires from the distinct amounts and later returns, it is a new left
// row. The join would emit all its pairs again, and a sum that still exists would count them twice.
//
// The option left_rest prevents that. A left row that becomes final first rests for the TTL of the
// sum: it stays stored, and its results neither change nor become final. If its key returns
// meanwhile, the row continues, and its results are brought up to date. Otherwise the sum has had
// no change for its TTL, and so ends together with those results.
//
// A pair of a resting row is stale if its right row has changed during the rest. The methods of
// regularJoin in this file serve a join with join.ttl, and those of finalTables a foreign-key join.
// In a regularJoin, h.row is the row that is being processed, h.old is its previous version, and
// h.other is the stored row of the other side that it meets.
//
// In finalTables, the table h.deferred has up to two times for a left row. The entry under endKey is
// the earliest time at which the row's rest may begin. The entry under the side and the row's key
// exists once its final change has come, and is the time at which its rest ends.

const restOption = "left_rest"

func restProperty() verb.Property {
	return verb.Property{
		Name: restOption, Changeable: true,
		Doc: "For an inner join whose left key determines the join key: how long a final left row stays, while its " +
			"results do not change. If its key returns by then, the row continues with those results.",
	}
}

// rest compiles the option left_rest.
func (c *compiler) rest() {
	switch j, arg := c.join, c.Args.Get(restOption); {
	case !arg.Given():
	case j.Type != innerJoin, j.Kind != regular && j.Kind != foreignKey, !j.sides[verb.Left].Shape.Final:
		c.Errorf(arg, "needs an inner join with join.ttl or by a foreign key, whose left rows become final")
	case arg.Text == forever:
		c.Errorf(arg, "expected a duration, such as 36500d")
	default:
		j.Rest = c.ttl(arg)
	}
}

// mayRest reports whether row is one that rests when it becomes final. Rows with a null join key
// never do: they are stored in a separate tree, whose name is not verb.Left.
func (h *regularJoin) mayRest(row *storedRow) bool { return h.Rest > 0 && row.tree == verb.Left }

// rests reports whether row is resting now. A row that is marked expired is not: it matches nothing
// more, and only waits for its timer to remove it.
func (h *regularJoin) rests(row *storedRow) bool {
	return h.mayRest(row) && row.isFinal() && !row.expired
}

// delayRest is called when a change revises a result of h.other. If that is a left row, its rest
// begins at since + FinalTTL: the time from which the row's TTL counts, plus the TTL of a final row.
// The row may already be past that time, with its final change still on its way. This revision
// restarts the TTL of the sum, so a rest that began earlier would end while the sum still exists.
// delayRest therefore raises since until the rest begins now.
func (h *regularJoin) delayRest(c *keyed.Call) {
	if since := c.Time - h.FinalTTL[verb.Left]; h.mayRest(&h.other) && h.other.since < since {
		h.other.since = since
		h.saveOther()
	}
}

// noteStale is called when the right row h.row changes while the left row h.other rests. If the old
// version of the right row matched, their pair is now stale. It is remembered so that endStale can
// find it, since the changed right row may no longer match.
func (h *regularJoin) noteStale(c *keyed.Call) error {
	if !h.matched(&h.cause, h.old.with(h.other.half)) {
		return nil
	}
	return h.stalePairs(c, &h.other).Put(btree.Entry{Key: h.row.id, Value: []byte{}})
}

func (h *regularJoin) stalePairs(c *keyed.Call, left *storedRow) *btree.Tree {
	return h.stale.SelectKey(c.Group, c.Key, sized.Append(nil, left.id))
}

// endStale calls end for each stale pair of the left row h.row, and removes the note of that pair.
// done is false if the output is full, and a later call must continue.
func (h *regularJoin) endStale(
	c *keyed.Call, end func(c *keyed.Call, left, right *storedRow),
) (done bool, _ error) {
	if !h.mayRest(&h.row) {
		return true, nil
	}

	var next []byte
	tree, begun := h.stalePairs(c, &h.row), false
	err := tree.Scan(nil, func(e btree.Entry) (bool, error) {
		// Each call ends at least one pair, so that it makes progress even if the output is full.
		if begun && c.Full() {
			next = bytes.Clone(e.Key)
			// The notes that are done are deleted below, so the next call needs no position in this
			// tree. But regularJoin.scan, which follows, reads the cursor, and takes {0} for its
			// beginning.
			c.Resume([]byte{0})
			return false, nil
		}
		begun = true
		end(c, &h.row, &storedRow{tree: verb.Right, id: e.Key})
		return true, nil
	})
	if err != nil || !begun {
		return true, err
	}
	return next == nil, tree.DeleteRange(nil, next)
}

// restEnd returns the end of the rest of a left row that becomes final at the given time. The rest
// begins no earlier than the time stored under endKey. That is the time of the last revision of the
// row's result (admitRevision), or the end of the period after the row's last change in which it
// cannot become final (the calm period of doubt.go).
//
// The entry also makes right changes wait for the row's final change. That change has now arrived,
// so restEnd deletes the entry.
func (h *finalTables) restEnd(c *keyed.Call, row []byte, at int64) (int64, error) {
	key := h.endKey(c, verb.Left, row)
	earliest, _, err := h.deferred.Get(c.Group, key)
	if err != nil {
		return 0, err
	}
	if len(earliest) == timeSize {
		at = max(at, record.ReadTime(earliest))
	}
	return at + h.rest, h.deferred.Delete(c.Group, key)
}

// admitRevision reports whether a right change with the given time may revise the result of a left
// row. If the row is final, h.deferred has the end of its rest, and only a change from no later
// than the start of that rest is admitted. If the row is not final yet, every change is admitted.
// Its time then raises the row's entry under endKey, if there is one, so that the rest will begin
// no earlier.
func (h *finalTables) admitRevision(c *keyed.Call, row []byte, at int64) (bool, error) {
	h.end = append(append(h.end[:0], verb.Left), row...)
	h.key = verb.AppendKey(h.key[:0], c.Key, h.end)
	if end, final, err := h.deferred.Get(c.Group, h.key); err != nil || final {
		return len(end) == timeSize && at+h.rest <= record.ReadTime(end), err
	}

	key := h.endKey(c, verb.Left, row)
	earliest, _, err := h.deferred.Get(c.Group, key)
	if len(earliest) != timeSize || record.ReadTime(earliest) >= at {
		return true, err
	}
	return true, h.deferred.Put(c.Group, key, record.AppendTime(nil, at))
}
