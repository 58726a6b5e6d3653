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
// never do.
func (h *regularJoin) mayRest(row *storedRow) bool { return h.Rest > 0 && row.tree == verb.Left }

// rests reports whether row is resting now.
func (h *regularJoin) rests(row *storedRow) bool {
	return h.mayRest(row) && row.isFinal() && !row.expired
}

// delayRest is called when a right change revises a result of the left row h.other. The final
// change of that row may be on its way with an earlier time. The rest must not begin before this
// revision, because the sum counts its TTL from it, so delayRest moves the row's time forward.
func (h *regularJoin) delayRest(c *keyed.Call) {
	if since := c.Time - h.FinalTTL[verb.Left]; h.mayRest(&h.other) && h.other.since < since {
		h.other.since = since
		h.saveOther()
	}
}

// noteStale stores that the right row of the call has changed since its pair with the resting h.other.
func (h *regularJoin) noteStale(c *keyed.Call) error {
	if !h.matched(&h.cause, h.old.with(h.other.half)) {
		return nil
	}
	return h.stalePairs(c, &h.other).Put(btree.Entry{Key: h.row.id, Value: []byte{}})
}

func (h *regularJoin) stalePairs(c *keyed.Call, left *storedRow) *btree.Tree {
	return h.stale.SelectKey(c.Group, c.Key, sized.Append(nil, left.id))
}

// endStale calls end for each pair of h.row that has become stale. done is false if a later call continues.
func (h *regularJoin) endStale(
	c *keyed.Call, end func(c *keyed.Call, left, right *storedRow),
) (done bool, _ error) {
	if !h.mayRest(&h.row) {
		return true, nil
	}

	var next []byte
	tree, begun := h.stalePairs(c, &h.row), false
	err := tree.Scan(nil, func(e btree.Entry) (bool, error) {
		if begun && c.Full() {
			next = bytes.Clone(e.Key)
			c.Resume([]byte{0}) // the cursor of a scan that has not begun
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
// begins no earlier than the time stored under endKey, which is the end of the row's calm period
// (doubt.go) or its last revision (admitRevision). restEnd deletes that entry.
func (h *finalTables) restEnd(c *keyed.Call, row []byte, at int64) (int64, error) {
	key := h.endKey(c, verb.Left, row)
	earliest, _, err := h.deferred.Get(c.Group, key)
	if err != nil {
		return 0, err
	}
	if len(earliest) == timeSize {
		at = max(at, record.ReadTime(earliest))
	}
	return at + h.rest, h.deferred.Delete(c.Group, key) // no right change needs to wait for the row
}

// admitRevision reports whether a right change with the given time may revise the result of a left
// row. It may not if the row is resting by then. If the row is not final yet, the time is noted, so
// that its rest will begin no earlier.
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
