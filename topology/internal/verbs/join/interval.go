package join

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// An interval join matches two streams within a limit of time. With between: [0s, 15m], an order of
// 10:00 matches the payments of its key from 10:00 to 10:15. Each record looks for matches among
// the stored records of the other side, and then waits in the state until its own interval has
// closed. An outer join emits it at that point if it has had no match.
//
// In this file, standsAlone(side, 0) asks whether a record of that side has a result if it has zero
// matches, as in an outer or an anti join. interval_late.go has the rules for records that are
// behind the watermark: admit, lateOnArrival, hasClosed and mayMissMatches.

// An entry key in a tree of waiting records is the event time and a sequence number of the record's
// key. The number counts up in the order of processing, so it breaks ties between records with the
// same time, as their origins would. Each entry has a timer that removes it; see timerTag.
const timeSize, entryKeySize = 8, 16

// waiting is a record that waits for matches. It is stored as a byte that is 1 if matched is set, and
// the record with its envelope as keyed.AppendRecord writes it.
type waiting struct {
	// matched is kept up to date only if output.tracksMatches is true for the side.
	matched bool
	record  record.Record
	own     half
}

func readWaiting(stored, key []byte, sources []string) (w waiting, err error) {
	if len(stored) == 0 {
		return w, errCorrupt
	}
	if w.record, err = keyed.ReadRecord(stored[1:], sources); err != nil {
		return w, err
	}
	w.record.Key = key
	e, err := open(&w.record)
	w.matched, w.own = stored[0] == 1, e.own()
	return w, err
}

// readOwn sets h to waiting.own, and returns the times of the record.
func readOwn(h *half, stored, key []byte) (times keyed.Times, err error) {
	if len(stored) == 0 {
		return times, errCorrupt
	}
	times, value, err := keyed.ReadValue(stored[1:])
	if err != nil {
		return times, err
	}
	var e envelope
	err = e.read(key, value)
	h.Key, h.Value = e.key, e.row
	return times, err
}

// intervalJoin joins two streams. A record first meets the waiting records of the other side. It then
// waits until the last time at which a record of the other side can match it.
type intervalJoin struct {
	*output
	trees  *btree.Tree
	logs   *btree.Log
	counts verb.Table
	// window evaluates final_at, which tells when the window of a record closes. admit treats a
	// record that is due after that time as late. window is nil without final_at.
	window *expiry.Deadline
	// filtering is true for a semi or an anti join.
	filtering bool
	// loaded holds the counts of the key that loadCounts has read last.
	loaded counts
	// marked are the entries that the current record has matched for the first time.
	marked   []btree.Entry
	key, buf []byte
}

func newIntervalJoin(out *output, tables map[string]verb.Table) *intervalJoin {
	records := tables[waitingTable]
	return &intervalJoin{
		output: out, trees: btree.New(records), logs: btree.NewLog(records), counts: tables[countsTable],
		filtering: out.filters(), window: out.finalAt.Deadline(out.ctx),
	}
}

func (h *intervalJoin) tree(c *keyed.Call, side uint8) *btree.Tree {
	return h.trees.SelectKey(c.Group, c.Key, []byte{side})
}

// span returns the first and the last event time of the records that match r.
func (h *intervalJoin) span(r *record.Record) (first, last int64) {
	if isLeft(r) {
		return r.Timestamp + h.Lower, r.Timestamp + h.Upper
	}
	return r.Timestamp - h.Upper, r.Timestamp - h.Lower
}

// Record implements keyed.Handler. A record whose join key is null (nullKey), or is a list or an
// object with a null in it (nullPart), matches nothing and need not wait. With nullKey, r.Key has
// only served to choose a key group, so the result gets no key.
func (h *intervalJoin) Record(c *keyed.Call, r *record.Record) error {
	var e envelope
	if err := h.openInto(&e, r); err != nil {
		return err
	}

	switch admitted, err := h.admit(c, r, &e); {
	case err != nil, !admitted:
		return err
	case e.nullKey:
		result := *r
		result.Key = nil
		return h.unmatched(c, &result, e.own())
	case e.nullPart:
		return h.unmatched(c, r, e.own())
	}
	return h.meet(c, r, e.own())
}

// meet emits the pairs of r, and stores r if it can have further ones. own is the key and the row
// of r, from its envelope. A record that would exceed join.max_per_key is rejected before it has
// any result. A record that has no match and need not wait is handled as unmatched at once.
func (h *intervalJoin) meet(c *keyed.Call, r *record.Record, own half) error {
	n, err := h.loadCounts(c.Group, c.Key)
	if err != nil {
		return err
	}
	_, last := h.span(r)
	waits := last >= c.Time || !c.InOrder() // on arrival, an earlier record may still come
	if waits && c.Cursor == nil && n.waiting[r.Side] >= h.maxPerKey {
		return fmt.Errorf("the key %q has %d %s records that wait for a match, which is the limit; raise join.max_per_key, "+
			"shorten join.between, or filter the key out", clip.Middle(string(c.Key), 64), n.waiting[r.Side], sideNames[r.Side])
	}

	// The matches of a late record may already have left the state, so it never counts as unmatched.
	late := h.lateOnArrival(c, r)
	switch matched, next, err := h.match(c, r, n, own); {
	case err != nil:
		return err
	case next != nil:
		c.Resume(next)
	case matched && h.decidedByOneMatch(r.Side):
	case waits:
		return h.wait(c, r, n, matched || late)
	case !matched && !late:
		return h.unmatched(c, r, own)
	}
	return nil
}

// match emits the pairs of r with the waiting records of the other side. next is the entry key at
// which a later call must continue, and nil if all pairs are emitted.
func (h *intervalJoin) match(
	c *keyed.Call, r *record.Record, n *counts, own half,
) (matched bool, next []byte, err error) {
	first, last := h.span(r)
	from, other := c.Cursor, 1-r.Side
	if n.waiting[other] == 0 {
		return c.Cursor != nil, nil, nil
	}
	if from == nil {
		h.key = record.AppendTime(h.key[:0], first)
		from = h.key
	}
	h.marked = h.marked[:0]
	var pair [2]half
	pair[r.Side] = own
	result := *r
	err = h.scan(c, n, other, from, func(e btree.Entry, inTree bool) (bool, error) {
		times, err := readOwn(&pair[other], e.Value, c.Key)
		if err != nil || times.Event > last {
			return false, err
		}
		// The first byte of an entry is waiting.matched. Skip a left record of a semi or an anti
		// join that has had its match, and a pair of which one record came too late for the other.
		if h.decidedByOneMatch(other) && e.Value[0] == 1 || !h.inTime(c, r, times) {
			return true, nil
		}
		if matched && c.Full() {
			next = bytes.Clone(e.Key)
			return false, nil
		}
		result.Timestamp = max(r.Timestamp, times.Event)
		if is, err := h.matchesOrReject(&result, pair); !is {
			return true, err
		}
		matched = true
		// Note the first match of the stored record. Records that have no result when they expire
		// may be stored in a log in place of the tree (log.go), and need no such mark.
		if inTree && e.Value[0] != 1 && h.tracksMatches(other) {
			h.marked = append(h.marked, btree.Entry{Key: bytes.Clone(e.Key), Value: append([]byte{1}, e.Value[1:]...)})
		}
		// The stored record was behind the watermark, and is due after the pair would be.
		if times.Due > max(c.Time, result.Timestamp) {
			return true, h.emitDelayed(c, e.Value, result.Timestamp, pair)
		}
		return !h.decidedByOneMatch(r.Side), h.emitMatch(c, &result, pair)
	})
	if err == nil && len(h.marked) > 0 {
		err = h.storeMarked(c, other)
	}
	// A cursor means that an earlier call for r has found a match. So r counts as matched even if
	// this call finds none, as can happen if an edit has changed join.between in between.
	return matched || c.Cursor != nil, next, err
}

// storeMarked stores h.marked. A record for which only the first match counts (decidedByOneMatch)
// is deleted from the tree instead, so that later scans need not skip it. It still counts as
// waiting until its timer fires.
func (h *intervalJoin) storeMarked(c *keyed.Call, side uint8) error {
	tree := h.tree(c, side)
	if !h.decidedByOneMatch(side) {
		return tree.Put(h.marked...)
	}

	for _, e := range h.marked {
		if err := tree.Delete(e.Key); err != nil {
			return err
		}
	}
	return nil
}

// decidedByOneMatch reports whether only the first match counts for a record of the side.
func (h *intervalJoin) decidedByOneMatch(side uint8) bool { return h.filtering && side == verb.Left }

// emitMatch emits the result of two records that match, if the type of the join has one.
func (h *intervalJoin) emitMatch(c *keyed.Call, result *record.Record, pair [2]half) error {
	if !h.filtering {
		return h.emit(c, result, pair)
	}

	h.noteMatch()
	if h.Type == antiJoin {
		return nil
	}
	return h.emit(c, result, [2]half{verb.Left: pair[verb.Left]})
}

func (h *intervalJoin) emit(c *keyed.Call, result *record.Record, pair [2]half) error {
	value, err := h.rowOrReject(c, result, pair)
	if value != nil {
		c.EmitLike(result, value)
	}
	return err
}

// unmatched emits the result of a record without a match, if the type of the join has one.
func (h *intervalJoin) unmatched(c *keyed.Call, result *record.Record, own half) error {
	h.countUnmatched(result)
	if !h.standsAlone(result.Side, 0) {
		return nil
	}
	var pair [2]half
	pair[result.Side] = own
	return h.emit(c, result, pair)
}

// wait stores r until no match can come any more.
//
// The record goes to the log of its side if it fits there (log.go), and otherwise to the tree with
// a timer of its own.
func (h *intervalJoin) wait(c *keyed.Call, r *record.Record, n *counts, matched bool) (err error) {
	h.key = append(binary.BigEndian.AppendUint64(record.AppendTime(h.key[:0], r.Timestamp), n.next), r.Side)
	h.buf = keyed.AppendRecord(append(h.buf[:0], flag(matched, 1)), r, h.ctx.Sources)
	e := btree.Entry{Key: h.key[:entryKeySize], Value: h.buf}
	if l := &n.logs[r.Side]; h.fitsLog(l, r, matched) && !h.hasClosed(c, r) {
		err = h.waitInLog(c, l, r, e)
	} else if err = h.tree(c, r.Side).Put(e); err == nil {
		setTimer := c.SetTimer
		// The timer may emit r as unmatched, and that result must keep the origin of r.
		if !matched && h.standsAlone(r.Side, 0) {
			setTimer = c.SetRecordTimer
		}
		err = setTimer(max(r.Timestamp+h.waitOf(r.Side), c.Time), timerTag(h.key, c.Time))
	}
	if err != nil {
		return err
	}
	n.waiting[r.Side]++
	n.next++
	return h.storeCounts(c, n)
}

// timerTag returns the tag of the timer that removes a waiting record. keyAndSide is the record's
// entry key followed by its side, and normally that is the tag.
//
// Timers of the same time fire in the order of their tags, which must be the order in which their
// records were processed. So if the record was due after its event time, the tag starts with the
// due time, and the event time moves to the end.
func timerTag(keyAndSide []byte, due int64) []byte {
	if due <= record.ReadTime(keyAndSide) {
		return keyAndSide
	}
	return slices.Concat(record.AppendTime(nil, due), keyAndSide[timeSize:], keyAndSide[:timeSize])
}

// readTimerTag returns the entry key and the side from either form of timerTag.
func readTimerTag(tag []byte) (key []byte, side uint8, err error) {
	const short = entryKeySize + 1
	switch {
	case len(tag) != short && len(tag) != short+timeSize, tag[entryKeySize] > verb.Right:
		return nil, 0, errCorrupt
	case len(tag) == short:
		return tag[:entryKeySize], tag[entryKeySize], nil
	}
	return slices.Concat(tag[short:], tag[timeSize:entryKeySize]), tag[entryKeySize], nil
}

// Timer implements keyed.Handler. It removes waiting records. A tag of one byte is the side of a
// log (log.go). Any other tag names one record in a tree, which is first handled as unmatched if it
// has had no match.
func (h *intervalJoin) Timer(c *keyed.Call, tag []byte) error {
	if len(tag) == 1 && tag[0] <= verb.Right {
		return h.trimLog(c, tag[0])
	}
	key, side, err := readTimerTag(tag)
	if err != nil {
		return err
	}
	if last := record.ReadTime(key) + h.waitOf(side); last > c.Time {
		return c.Postpone(last) // join.between has grown since the timer was set
	}
	if h.tracksMatches(side) {
		if err := h.expire(c, side, key); err != nil {
			return err
		}
	}
	if err := h.tree(c, side).Delete(key); err != nil {
		return err
	}
	n, err := h.loadCounts(c.Group, c.Key)
	if err != nil {
		return err
	}
	n.waiting[side]--
	return h.storeCounts(c, n)
}

// expire emits the result of a waiting record that has had no match, or applies on_late to it.
func (h *intervalJoin) expire(c *keyed.Call, side uint8, key []byte) error {
	stored, found, err := h.tree(c, side).Get(key)
	// A record that has had a match is either marked in its first byte, or storeMarked has removed
	// it.
	if err != nil || !found && h.decidedByOneMatch(side) || len(stored) > 0 && stored[0] == 1 {
		return err
	}
	// The headers of the result refer to the stored bytes, which the tree reuses.
	w, err := readWaiting(bytes.Clone(stored), c.Key, h.ctx.Sources)
	if err != nil {
		return err
	}
	w.record.Group = c.Group
	if h.standsAlone(side, 0) && h.mayMissMatches(&w.record, w.record.Due()) {
		return h.late(&w.record)
	}

	w.record.Timestamp = max(c.Time, w.record.Timestamp)
	return h.unmatched(c, &w.record, w.own)
}
