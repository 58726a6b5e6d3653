package join

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/verb"
)

// scanBytes is how many bytes of stored rows one call of the handler reads. A later call continues
// the scan.
const scanBytes = 1 << 20

// regularJoin stores the rows of both sides. A record replaces an old version of a row by a new one,
// either of which may be absent. Both versions meet each row of the other side. The new version is
// stored last, so a call that resumes finds the same old one.
type regularJoin struct {
	results
	// store has the rows, indexes speeds up the search for matches (index.go), and sweeper removes
	// rows by left_until and right_until (until.go).
	store   rowStore
	indexes *indexes
	sweeper *sweeper
	// stale has, for each resting left row, the right rows that have changed during its rest. Such a
	// pair is called stale; see rest.go.
	stale *btree.Tree
	// deadline is nil without final_at.
	deadline *expiry.Deadline
	// recounted are the rows of the other side that the call has changed.
	recounted []btree.Entry
	id, tag   []byte
	// old and row are the versions of the call's row, and other is the row that they meet.
	old, row, other storedRow
	// written is the Kafka timestamp of the call's record.
	written int64
	// change describes how the current row differs from its old version. changeFrom sets it.
	change pairing.Change
	// rewound is true during the scan of a record that starts again because an edit has changed
	// which pairs match; see rewoundFlag.
	rewound bool
}

func newRegularJoin(out *output, own map[string]verb.Table) *regularJoin {
	h := &regularJoin{
		results: results{output: out}, store: newRowStore(out.join, own), deadline: out.finalAt.Deadline(out.ctx),
	}
	h.indexes = newIndexes(out, own[storedTable])
	h.sweeper = newSweeper(out, &h.store)
	h.stale = btree.New(own[staleTable])
	return h
}

// Ahead implements step.Ahead.
func (h *regularJoin) Ahead(records []record.Record) int {
	const atOnce = 256
	records = records[:min(len(records), atOnce)]
	for side := range uint8(len(sideNames)) {
		h.store.trees.WarmRoots(records, h.ctx.Group, []byte{side})
	}
	return len(records)
}

// Record implements keyed.Handler. It loads the old version of the record's row, and replaces it by
// the new one, or marks it as final. A row with null in its join key matches nothing, so it is
// stored only if it has a result without a match. The null may be the whole key (nullKey), or an
// element of a list or an object (nullPart).
func (h *regularJoin) Record(c *keyed.Call, r *record.Record) error {
	e, err := h.open(r)
	if err != nil {
		return err
	}
	name := treeName(r.Side)
	h.cause = *r
	if e.nullKey || e.nullPart {
		name += nullTree
		if !h.standsAlone(r.Side, 0) {
			return nil
		}
	}
	if h.sweeper.isLate(c, r) {
		return h.late(r)
	}
	// The record's key is then a substitute that only chooses the key group. Expressions must see null.
	if e.nullKey {
		h.cause.Key = nil
	}
	if err := h.loadVersions(c, r, name, &e); err != nil {
		return err
	}
	if admitted, err := h.setDeadline(c, r, e.final); err != nil || !admitted {
		return err
	}

	if e.final {
		return h.markFinal(c)
	}
	h.markMove(r, &e)
	return h.replace(c, r)
}

// replace puts h.row in the place of h.old. If h.old is resting, the row continues, and its stale
// pairs are deleted first (rest.go). Any other final row ends before the new one begins. A change
// of an expired row is ignored, as is the deletion of a row that is not stored.
func (h *regularJoin) replace(c *keyed.Call, r *record.Record) error {
	switch {
	case h.rests(&h.old):
		if done, err := h.endStale(c, h.deletePair); err != nil || !done {
			return err
		}
	case h.old.isFinal():
		return h.replaceFinal(c, r)
	case h.old.expired, h.old.Value == nil && h.row.Value == nil:
		return nil
	}
	if done, err := h.meetAll(c); err != nil || !done {
		return err
	}
	return h.finish(c, r)
}

// finish revises the result that h.row has alone, and stores the row.
func (h *regularJoin) finish(c *keyed.Call, r *record.Record) error {
	if err := h.reviseAlone(c); err != nil {
		return err
	}
	if h.TTL[r.Side] > 0 && h.old.Value == nil {
		if err := h.setExpiry(c, &h.row); err != nil {
			return err
		}
	}
	if err := h.sweeper.add(c, &h.row); err != nil {
		return err
	}
	if !h.counts(r.Side) {
		h.row.matches = 0
	}

	h.indexes.remove(c, &h.old)
	h.indexes.add(c, &h.row)
	if !h.OfTable[r.Side] {
		return h.store.add(c, &h.row)
	}
	return h.store.save(c, &h.row, h.old.Value != nil)
}

// loadVersions sets h.old to the stored version of the record's row, and h.row to the new one. A
// record of a stream has no old version, and gets a new identity. loadVersions also chooses the
// time at which the TTL of the row begins. An update keeps that of the old version, unless
// noteChange moves it.
func (h *regularJoin) loadVersions(c *keyed.Call, r *record.Record, name treeName, e *envelope) (err error) {
	if h.OfTable[r.Side] {
		h.old, err = h.store.load(c, name, e.key)
	} else {
		h.id, err = h.store.newID(h.id, c, name)
		h.old = storedRow{tree: name, id: h.id}
	}
	h.row = h.old
	h.row.half, h.row.wrapped, h.row.since = e.own(), r.Value, max(c.Time, r.Timestamp)
	switch {
	// The record was queued before an edit changed how the input gets its event time. Its old time
	// cannot be compared with the new ones, so its TTL begins now, by the wall clock.
	case c.Carried():
		h.row.wrapped, h.row.since = markRedated(r.Value), c.UsedAt(c.Time)
	// After such an edit, State.RestartTTL has given the waiting record a new timestamp. Its due
	// time is still the old one, so its results get the new time as their due time.
	case h.row.isRedated() && !h.Ordered:
		c.SetDue(h.row.since)
	// If the join sorts backlogs, the TTL begins at the due time, even if the record's timestamp is
	// later. The exception is an initial row of a table, whose due time is only a placeholder.
	case h.ctx.Pace.Sorts && c.Time > record.Initial:
		h.row.since = c.Time
	}
	// In a join that is not Ordered, timers fire by an estimated watermark. A record far behind that
	// estimate would expire at once, so its TTL begins no earlier than the estimate.
	if !h.Ordered {
		h.row.since = max(h.row.since, c.Estimate())
	}
	if h.old.Value != nil {
		h.row.since = h.old.since
	}
	h.noteArrival(c, r.Side)
	h.noteChange(c, r.Side)
	return err
}

// meetAll revises the results and the counts of the other side. done is false if a later call
// continues.
//
// Normally the row meets each row of the other side. A semi or an anti join has shortcuts. If both
// inputs are streams, a match is never lost, so a left row may stop at its first match in the index
// (indexes.decides). Without a condition, a left row only asks whether the key has a right row, and
// a right row visits the left rows only if it changes that answer.
func (h *regularJoin) meetAll(c *keyed.Call) (done bool, err error) {
	switch {
	case h.row.tree.isNull():
		return true, nil
	case h.indexes.decides && h.row.tree == verb.Left && h.indexes.of(c, verb.Right) != nil:
		return true, h.meetFirst(c)
	case !h.filters() || h.condition != nil:
		return h.scan(c, h.changeFrom(h.old.half), h.meet)
	case h.row.tree == verb.Left: // all rows of the key match, so a count is 0 or 1
		has, err := h.hasRightRow(c)
		if has {
			h.row.matches = 1
			h.noteMatch()
		}
		return true, err
	}
	if changes, err := h.changesLeftRows(c); err != nil || !changes {
		return true, err
	}
	return h.scan(c, nil, func(c *keyed.Call) error {
		if skip, err := h.skipExpired(c); err != nil || skip {
			return err
		}
		h.noteMatch()
		// The count becomes 1 if the call adds a right row, and 0 if it deletes the last one.
		return h.recount(c, uint64(flag(h.row.Value != nil, 1)))
	})
}

// changeFrom describes the change from an old version to h.row.
func (h *regularJoin) changeFrom(old half) *pairing.Change {
	h.change = pairing.Change{Side: h.row.tree.side(), Old: old, New: h.row.half}
	return &h.change
}

// meetFirst is meetAll for a left row whose first match decides. The right side has an index.
func (h *regularJoin) meetFirst(c *keyed.Call) error {
	tree := h.store.tree(c, verb.Right)
	for id := range h.indexes.of(c, verb.Right).Candidates(h.changeFrom(half{})) {
		e, err := h.indexes.entry(tree, id)
		if err != nil {
			return err
		}
		if err := h.other.read(e, c.Key); err != nil {
			return err
		}

		h.recounted = h.recounted[:0]
		if err := h.meet(c); err != nil {
			return err
		}
		if err := tree.Put(h.recounted...); err != nil || h.row.matches > 0 {
			return err
		}
	}
	return nil
}

// scan calls visit with each row of the other side in h.other, or at least with those that a change
// concerns. Its cursor is the count of h.row so far (uvarint) and the next identity.
//
// A call stops after scanBytes, or once its results are large. done is false then, and a later call
// continues at the cursor. The rows that visit has changed are stored at the end of each call.
func (h *regularJoin) scan(
	c *keyed.Call, change *pairing.Change, visit func(*keyed.Call) error,
) (done bool, err error) {
	count, size := binary.Uvarint(c.Cursor)
	if c.Cursor != nil && size <= 0 {
		return false, errCorrupt
	}
	from, read := c.Cursor[size:], 0
	if len(from) > 0 {
		h.row.matches = count &^ rewoundFlag
	}
	h.rewound = count&rewoundFlag != 0
	// A rewound record must also delete the pairs that matched only before the edit. Without a change
	// to search for, the scan visits all rows and not only the candidates of an index.
	if h.rewound {
		change = nil
	}
	done, h.recounted = true, h.recounted[:0]
	tree := h.store.tree(c, h.row.tree.other())
	pass := treeScan{tree: tree, name: h.row.tree.other(), from: from, change: change}
	err = h.indexes.scan(c, pass, func(e btree.Entry) (bool, error) {
		if read >= scanBytes || read > 0 && c.Full() {
			done = false
			// If the side does not store its counts, matches starts at 0 and can wrap below zero. That
			// sets its top bit, which the next call would mistake for rewoundFlag.
			matches := h.row.matches &^ rewoundFlag
			c.Resume(append(binary.AppendUvarint(nil, matches|count&rewoundFlag), e.Key...))
			return false, nil
		}
		read += len(e.Key) + len(e.Value)
		if err := h.other.read(e, c.Key); err != nil {
			return false, err
		}
		return true, visit(c)
	})
	if err == nil && len(h.recounted) > 0 {
		err = tree.Put(h.recounted...)
	}
	return done, err
}

// meet revises the result of the call's row with the stored row h.other. It tests the old and the
// new version against that row. If both match, the result is updated. If only one does, the result
// is deleted or added, and both rows get a new count of matches. In an outer join, that can add or
// delete the unmatched result of h.other.
func (h *regularJoin) meet(c *keyed.Call) error {
	// The results of a resting left row must not change, so the pair is only noted as stale. The
	// rest began at since + FinalTTL. A right change from before then can still arrive, and is applied
	// as usual. So is a change whose time predates an edit of the event time (Carried).
	if h.rests(&h.other) && !c.Carried() && c.Time > h.other.since+h.FinalTTL[verb.Left] {
		return h.noteStale(c)
	}
	if skip, err := h.skipExpired(c); err != nil || skip {
		return err
	}
	was := h.matched(&h.cause, h.old.with(h.other.half))
	if h.old.Value != nil {
		h.ctx.Failing.Retract(&h.cause, resultID(c, &h.row, &h.other))
	}
	h.beginResult(c, &h.row, &h.other)
	is, err := h.matchesOrReject(&h.cause, h.row.with(h.other.half))
	h.ctx.Failing.End()
	switch {
	// The pair does not match now, but may have matched and been emitted before the edit.
	case h.rewound && !was && !is:
		h.deletePair(c, &h.row, &h.other)
		return err
	case err != nil || !was && !is:
		return err
	}

	h.delayRest(c) // a result of h.other changes, which may postpone its rest; see rest.go
	if was && is {
		return h.emitPair(c, &h.row, &h.other)
	}

	h.part = h.partOfPair(c, was)
	defer h.endPart()
	if was { // a result is deleted before the one that replaces it is added
		h.row.matches--
		h.deletePair(c, &h.row, &h.other)
		return h.recount(c, h.other.matches-1)
	}
	h.row.matches++
	if err := h.recount(c, h.other.matches+1); err != nil {
		return err
	}
	return h.emitPair(c, &h.row, &h.other)
}

// saveOther stores h.other at the end of the scan.
func (h *regularJoin) saveOther() {
	h.recounted = append(h.recounted, btree.Entry{Key: bytes.Clone(h.other.id), Value: h.other.append(nil)})
}

// recount sets the number of matches of h.other, if a result depends on it. It then emits or
// deletes the result that the row has alone, if the new number changes that.
func (h *regularJoin) recount(c *keyed.Call, matches uint64) error {
	other, side := &h.other, h.other.tree.side()
	if !h.counts(side) || other.matches == matches {
		return nil
	}
	// Only the first match of a left row counts then, so later right rows need not find it again.
	if h.indexes.decides {
		h.indexes.hide(c, other)
	}

	had := h.standsAlone(side, other.matches)
	other.matches = matches
	h.saveOther()
	if had == h.standsAlone(side, matches) {
		return nil
	}
	return h.emitAlone(c, other, had)
}
