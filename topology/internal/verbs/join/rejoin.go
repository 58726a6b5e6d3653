package join

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that a regular join has a stream of orders and a table, and that an edit changes how the
// table is computed. The job then scans the table anew (a backfill), but it cannot read the orders
// again. So the restore keeps only the stored rows of the stream, as if the table had always been
// empty. Timers emit the results that those rows have without a match, and the scan of the table
// adds the matches. The two may interleave in any order.

// unmatchedTag is the first byte in the tag of such a timer. The second is a treeName, which tells
// the side of the tree, and whether it has the rows with a null join key. regularJoin.Timer
// tells the kinds of timers apart by their first byte, so the value must be above every treeName
// and below sweepTag.
const unmatchedTag = 7

// RejoinedSide returns the side of the stream. ok is true if both the stored join and this one keep
// all rows of that stream, in the same form. Those rows and the current rows of the table then
// determine the state.
func (s *State) RejoinedSide(stored verb.State) (side int, ok bool) {
	was, ok := stored.(*State)
	if !ok || !s.keepsWholeStream() || !was.keepsWholeStream() {
		return 0, false
	}

	// The type decides whether rows with a null key are stored.
	sameRows := was.OfTable == s.OfTable && was.Type == s.Type
	return s.streamSide(), sameRows && was.Form == s.Form && was.Broadcast == s.Broadcast
}

// keepsWholeStream reports whether one stream meets one table on arrival (not Ordered), and no row
// expires. In a broadcast, the table must be the right side, which is the one that is copied. The
// join also stores how many rows that side has, and KeepStream drops that count.
func (s *State) keepsWholeStream() bool {
	return s.Kind == regular && s.OfTable[verb.Left] != s.OfTable[verb.Right] &&
		(!s.Broadcast || s.OfTable[verb.Right]) && !s.Ordered && !s.expires()
}

func (s *State) streamSide() int { return slices.Index(s.OfTable[:], false) }

// treeNode reports whether a stored entry is a node in a tree of rows, and whether it is the root.
// The key of a node has the treeName and then the node's number, which is 0 for the root. In a lane
// (lanes.go), the lookup key lies between the two, so the result root has no meaning there. Only a
// lookup has lanes, so callers that handle a regular join can rely on root.
func treeNode(e verb.Entry) (name treeName, found, root bool) {
	_, node, _ := verb.SplitKey(e.Key)
	if e.Table != storedTable || len(node) < 2 {
		return 0, false, false
	}
	return treeName(node[0]), true, node[1] == 0
}

// KeepStream is the verb.Migration.Value that keeps only the rows of the stream, without their matches.
func (s *State) KeepStream(e verb.Entry) (value []byte, keep bool, err error) {
	if name, found, _ := treeNode(e); !found || s.OfTable[name.side()] {
		return nil, false, nil
	}

	value, err = btree.RewriteEntries(e.Value, func(e btree.Entry) ([]byte, error) {
		var row storedRow
		if err := row.read(e, nil); err != nil {
			return nil, err
		}

		row.matches = 0
		return row.append(nil), nil
	})
	return value, true, err
}

// WakeUnmatched sets the timer that emits the unmatched results of a tree. The restore calls it for
// each stored entry. It acts only on the root, so that a tree gets one timer, and only for rows of
// the stream that have a result without a match.
func (s *State) WakeUnmatched(e verb.Entry, timers keyed.TimerWriter) error {
	name, _, root := treeNode(e)
	if !root || s.OfTable[name.side()] || !s.standsAlone(name.side(), 0) {
		return nil
	}

	key, _, _ := verb.SplitKey(e.Key)
	return timers.Set(key, []byte{unmatchedTag, byte(name)})
}

// emitUnmatched emits the results that the rows of a tree have alone. It passes scan no change, so
// that no index narrows the scan. If the rows take several calls, scan arranges the next one.
func (h *regularJoin) emitUnmatched(c *keyed.Call, name treeName) error {
	h.row = storedRow{tree: name.other()} // scan visits the tree opposite h.row
	_, err := h.scan(c, nil, h.emitIfUnmatched)
	return err
}

// emitIfUnmatched emits the result that h.other has alone, with the time of that row. It skips a
// row that the scan of the table has already given a match.
func (h *regularJoin) emitIfUnmatched(c *keyed.Call) error {
	row := &h.other
	if row.matches > 0 {
		return nil
	}

	result := c.BlankAt(row.since)
	// The first byte of the envelope tells whether the join key is null. c.Key is then a substitute
	// for routing, which expressions must not see.
	if row.wrapped[0]&nullKeyFlag != 0 {
		result.Key = nil
	}

	value, err := h.rowOrReject(c, &result, row.with(half{}))
	if value != nil {
		result.Key, result.Group = h.key(c, row, nil), record.NoGroup
		c.EmitLike(&result, value)
	}
	return err
}
