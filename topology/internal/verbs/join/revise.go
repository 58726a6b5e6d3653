package join

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// The optimizer can move a later filter into a join (pairing.Plan.Filters). The join still stores
// all its rows, but emits only the pairs that pass. If an edit changes that filter, the stored
// results are wrong, and the join revises them.
//
// The restore sets a timer for each key. When it fires, the join emits a result for every pair that
// passes the new filter, and a tombstone for every other pair. The stage Rows passes on only those
// that differ from its stored results, so the former filter need not be known.
//
// The timer also recounts the matches of each left row, if the results depend on that count, as in
// a left join. It fires before the key's records are processed, because they would otherwise update
// a count that is out of date.

// rewoundFlag marks the cursor of a record that a checkpoint interrupted among its matches, while the
// former filter applied. The cursor of a regular join begins with the number of matches so far, and
// the flag is the top bit of that number. Such a record starts again from its first pair. It also
// deletes each pair that does not match, because it may have emitted that pair before the edit.
const rewoundFlag = 1 << 63

// Revisable reports whether the join can compute all its results again from its stored rows. It
// cannot if rows expire or become final, because such a row leaves the state while its results stay.
//
// A revision requires this only of the stored join. An edit that adds a TTL starts one last revision,
// during which rows can already expire; see emitRevised.
func (s *State) Revisable() bool { return !s.expires() && !s.FinalRows }

// RewindRecords returns the migration that prepares the stored queue for a revision. It resets the
// cursor of each record that the checkpoint interrupted, so that the record starts again. A
// foreign-key join needs no rewoundFlag, because it sends an update for each left row that it visits,
// whether the pair matches or not.
func (s *State) RewindRecords() verb.Migration {
	if s.Kind == foreignKey { // its cursor is only the next left key, and has no count for the flag
		return keyed.Rewind(nil)
	}
	return keyed.Rewind(binary.AppendUvarint(nil, rewoundFlag))
}

// WakeToRevise sets the timer of a revision, if a stored entry shows that its key may have pairs.
// That entry is the right row in a foreign-key join, and the root of the left tree in a regular
// join.
func (*State) WakeToRevise(e verb.Entry, timers keyed.TimerWriter) error {
	if e.Table == rightTable {
		return timers.SetFirst(e.Key)
	}
	if name, _, root := treeNode(e); !root || name != verb.Left {
		return nil
	}
	key, _, _ := verb.SplitKey(e.Key)
	return timers.SetFirst(key)
}

// beginRevision returns the record that counts as the cause of the revised results. Like the rows
// of a recomputation, they are due at the beginning of time, and have the wall clock as their
// timestamp. That due time is record.Beginning with event time, and record.Initial without.
func (o *output) beginRevision(c *keyed.Call) record.Record {
	c.SetDue(record.Initial)
	if o.ctx.Timed {
		c.SetDue(record.Beginning)
	}
	cause := c.Blank()
	cause.Timestamp = o.ctx.Now().UnixMilli()
	return cause
}

// revise handles the timer of a revision.
func (h *foreignKeyJoin) revise(c *keyed.Call) error {
	cause := h.beginRevision(c)
	next, err := h.sendPart(c, &cause, nil, c.Cursor)
	if next != nil {
		c.Resume(next)
	}
	return err
}

// revise handles the timer of a revision. Its cursor has the identities of the next left and right row.
func (h *regularJoin) revise(c *keyed.Call) error {
	left, right, ok := sized.Cut(c.Cursor)
	if c.Cursor != nil && !ok {
		return errCorrupt
	}

	h.cause = h.beginRevision(c)
	for {
		found, err := h.loadLeftFrom(c, left)
		if err != nil || !found {
			return err
		}
		if right, err = h.reviseRow(c, right); err != nil {
			return err
		}

		left = h.row.id
		if right == nil {
			// This left row is finished. A zero byte gives the least identity after it.
			left = append(left, 0)
		}
		if c.Full() {
			c.Resume(append(sized.Append(nil, left), right...))
			return nil
		}
	}
}

// loadLeftFrom sets h.row to a copy of the first left row whose identity is at least from.
func (h *regularJoin) loadLeftFrom(c *keyed.Call, from []byte) (found bool, err error) {
	err = h.store.tree(c, verb.Left).Scan(from, func(e btree.Entry) (bool, error) {
		found = true
		return false, h.row.read(btree.Entry{Key: bytes.Clone(e.Key), Value: bytes.Clone(e.Value)}, c.Key)
	})
	return found, err
}

// reviseRow revises the pairs of h.row with the right rows whose identity is at least from. If the
// call's output fills up before the last of them, it returns the identity at which to resume. If the
// results depend on the number of matches of a left row (h.counts), it also recounts them.
func (h *regularJoin) reviseRow(c *keyed.Call, from []byte) (next []byte, err error) {
	if len(from) == 0 {
		h.row.matches = 0
	}

	begun := false
	err = h.store.tree(c, verb.Right).Scan(from, func(e btree.Entry) (bool, error) {
		if begun && c.Full() {
			next = bytes.Clone(e.Key)
			return false, nil
		}
		begun = true
		if err := h.other.read(e, c.Key); err != nil {
			return false, err
		}

		matches := h.matched(&h.cause, h.row.with(h.other.half))
		if matches && h.counts(verb.Left) {
			h.row.matches++
		}
		return true, h.emitRevised(c, &h.other, matches)
	})
	// After the last right row, the count is complete, and tells whether the row is unmatched.
	if err == nil && next == nil && h.counts(verb.Left) {
		err = h.emitRevised(c, nil, h.row.matches == 0)
	}
	if err != nil {
		return nil, err
	}
	// Store the count so far, which a later call continues. true says that the row existed before.
	return next, h.store.save(c, &h.row, true)
}

// emitRevised emits the result of h.row with the row right, or its unmatched result if right is
// nil. It emits a tombstone instead if exists is false. It emits no new result for a pair with an
// expired row, because the result of that pair may already have been declared final.
func (h *regularJoin) emitRevised(c *keyed.Call, right *storedRow, exists bool) (err error) {
	pair, expired := h.row.with(half{}), h.row.expired
	if right != nil {
		pair[verb.Right], expired = right.half, expired || right.expired
	}
	if exists && expired {
		return nil
	}

	result := h.cause
	if exists {
		result.Value, err = h.rowOrReject(c, &h.cause, pair)
	}
	result.Key, result.Group = h.key(c, &h.row, right), record.NoGroup
	c.EmitRecord(result)
	return err
}
