package join

import (
	"bytes"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// This file has the joins of two tables by primary key and by foreign key. In both, a left row has
// at most one result, which is revised whenever that row or its right row changes. A join is
// ordered if it processes its records in the order of their due times.

// primaryKeyJoin joins the rows of two tables that have the same key.
type primaryKeyJoin struct {
	*output
	rows [2]verb.Table
}

// Record implements keyed.Handler. It stores the changed row and emits the result of its key. In an
// ordered join, several changes of a key may have the same due time. Only the last of them needs a
// result, and c.LastOfStep recognizes it.
func (h *primaryKeyJoin) Record(c *keyed.Call, r *record.Record) error {
	e, err := h.open(r)
	if err != nil {
		return err
	}
	if err := store(c, h.rows[r.Side], e.row); err != nil {
		return err
	}
	// If rows can become final, each change needs its result. The last change of a due time may be
	// a final one, which finalTables does not pass to this method, so waiting for it would lose the
	// result.
	if last, err := c.LastOfStep(); err != nil || !last && !h.FinalRows {
		return err
	}
	var pair [2]half
	pair[r.Side] = e.own()
	if pair[1-r.Side], err = load(c, h.rows[1-r.Side]); err != nil {
		return err
	}
	value, err := h.tableRow(c, r, pair)
	if err == nil {
		c.Pass(value)
	}
	return err
}

// Timer implements keyed.Handler.
func (*primaryKeyJoin) Timer(*keyed.Call, []byte) error { return nil }

// foreignKeyJoin is keyed by the foreign key. It keeps the right row and the left rows that refer to
// it, and sends each result as a stage.Update to the primary key of the left row.
type foreignKeyJoin struct {
	*output
	right      verb.Table
	referrers  *btree.Tree
	indexes    *indexes
	owner, buf []byte
	// inTimer is true during Timer. An ordered join continues a fan-out (see Record) by a cursor,
	// and not by a timer. It may still have such a timer from before an edit gave it event time.
	inTimer bool
	// admits, if set, reports whether a right change with the given time may revise the result of
	// the left row with the given key. It serves left_rest; see rest.go.
	admits func(c *keyed.Call, row []byte, at int64) (bool, error)
}

func newForeignKeyJoin(out *output, tables map[string]verb.Table) *foreignKeyJoin {
	h := &foreignKeyJoin{output: out, right: tables[rightTable], referrers: btree.New(tables[referrersTable])}
	h.indexes = newIndexes(out, tables[referrersTable])
	h.indexes.read = func(row *storedRow, e btree.Entry, _ []byte) error {
		*row = *referrer(e.Key, present(e.Value))
		return nil
	}
	return h
}

func referrer(key, row []byte) *storedRow {
	return &storedRow{half: half{Key: key, Value: row}, tree: verb.Left, id: key}
}

// setReferrer stores a left row, or deletes it for nil, and keeps the index of its tree up to date.
// ctx.Answer is set if the join is part of a star, a group of foreign-key joins around one table
// (tables_star.go). Such a join stores only the key of the row.
func (h *foreignKeyJoin) setReferrer(c *keyed.Call, key, row []byte) error {
	tree := h.referrers.SelectKey(c.Group, c.Key, nil)
	if h.indexes.of(c, verb.Left) != nil {
		old, _, err := tree.Get(key)
		if err != nil {
			return err
		}
		h.indexes.remove(c, referrer(key, old))
		h.indexes.add(c, referrer(key, row))
	}

	switch {
	case row == nil:
		return tree.Delete(key)
	// PutSmall keeps the leaves of the tree small, so that frequent changes are cheap to
	// checkpoint. An entry of a star does not need that, because it changes only with the row's
	// foreign key.
	case h.ctx.Answer != nil:
		return tree.Put(btree.Entry{Key: key, Value: row[:0]})
	}
	return tree.PutSmall(btree.Entry{Key: key, Value: row})
}

// Record implements keyed.Handler. A left change has one result. A right change is stored, and then
// joined with all left rows that refer to it, which is called its fan-out.
func (h *foreignKeyJoin) Record(c *keyed.Call, r *record.Record) error {
	e, err := h.open(r)
	switch {
	case err != nil:
		return err
	case isLeft(r):
		return h.leftChange(c, r, &e)
	case c.Cursor != nil:
		return h.fanOut(c, r, nil, c.Cursor)
	}

	// With an index, the old and the new right row select the left rows whose results can change.
	var change *pairing.Change
	if h.pairing.Terms != nil {
		old, err := load(c, h.right)
		if err != nil {
			return err
		}
		old.Value = bytes.Clone(old.Value)
		change = &pairing.Change{Side: verb.Right, Old: old, New: half{Key: c.Key, Value: e.row}}
	}
	if err := store(c, h.right, e.row); err != nil {
		return err
	}
	return h.fanOut(c, r, change, nil)
}

// Timer implements keyed.Handler. It continues a fan-out of a join that is not ordered. The tag is
// that of fanOutTag. An empty tag asks to compute all results of the key again; see revise.
func (h *foreignKeyJoin) Timer(c *keyed.Call, tag []byte) error {
	h.inTimer = true
	defer func() { h.inTimer = false }()

	switch {
	case len(tag) == 0:
		return h.revise(c)
	case len(tag) < timeSize:
		return errCorrupt
	}
	cause, next := readFanOutTag(tag)
	return h.fanOut(c, &cause, nil, next)
}

// fanOutTag returns the tag of the timer that continues a fan-out: the timestamp of the change r,
// followed by next, the primary key at which to resume. r may also keep its Kafka timestamp beside
// its event time (r.Written). The tag is then record.EndOfTime as a marker, the timestamp,
// r.Written and next.
func fanOutTag(r *record.Record, next []byte) []byte {
	if !r.Written.Known() {
		return append(record.AppendTime(nil, r.Timestamp), next...)
	}
	tag := record.AppendTime(nil, record.EndOfTime)
	tag = record.AppendTime(tag, r.Timestamp)
	return append(record.AppendTime(tag, int64(r.Written)), next...)
}

// readFanOutTag decodes a result of fanOutTag. cause has the times of the change, and no source.
func readFanOutTag(tag []byte) (cause record.Record, next []byte) {
	cause = record.Record{Timestamp: record.ReadTime(tag), Source: -1, Partition: -1, Offset: -1}
	next = tag[timeSize:]
	if cause.Timestamp != record.EndOfTime || len(next) < 2*timeSize {
		return cause, next
	}
	cause.Timestamp = record.ReadTime(next)
	cause.Written = record.Written(record.ReadTime(next[timeSize:]))
	return cause, next[2*timeSize:]
}

// leftChange stores or deletes a left row, and sends its result. A row whose foreign key is null
// (nullKey), or contains a null (nullPart), matches nothing, and is therefore not stored. Older state,
// in which a key with a null part could match, may have such a row, which is deleted here.
func (h *foreignKeyJoin) leftChange(c *keyed.Call, r *record.Record, e *envelope) (err error) {
	pair, update := [2]half{verb.Left: e.own()}, stage.Update{Ends: e.row == nil, Move: e.move}
	if e.nullKey { // an empty update.Owner stands for the null key
		return h.send(c, r, pair, update, false)
	}
	if e.nullPart {
		err = h.setReferrer(c, e.key, nil)
	} else {
		err = h.setReferrer(c, e.key, e.row)
	}
	if err == nil && !e.nullPart {
		pair[verb.Right], err = load(c, h.right)
	}
	if err != nil {
		return err
	}
	update.Owner = h.ownerOf(c)
	return h.send(c, r, pair, update, !e.nullPart)
}

// ownerOf returns stage.Update.Owner, which identifies the foreign key, for the key of the call. It
// is never empty.
func (h *foreignKeyJoin) ownerOf(c *keyed.Call) []byte {
	h.owner = stage.AppendOwner(h.owner[:0], c.Key)
	return h.owner
}

// fanOut joins the current right row with the left rows whose primary keys are at least from. If
// change is not nil, an index may limit that to the rows which the change concerns.
//
// Once the results are large, the rest is left to a later call: by a cursor in an ordered join, and
// otherwise by a timer. The later call gets nil for change, so it cannot use the index, and visits
// all remaining rows. To avoid that for a short list of candidates, a call that has change sends up
// to minIndexed rows however large the results are.
func (h *foreignKeyJoin) fanOut(c *keyed.Call, r *record.Record, change *pairing.Change, from []byte) error {
	next, err := h.sendPart(c, r, change, from)
	switch {
	case err != nil || next == nil:
		return err
	case h.Ordered && !h.inTimer:
		c.Resume(next)
		return nil
	}
	return c.SetTimer(record.Beginning, fanOutTag(r, next))
}

// sendPart does the work of one call of fanOut. It returns the next primary key, or nil at the end.
func (h *foreignKeyJoin) sendPart(
	c *keyed.Call, r *record.Record, change *pairing.Change, from []byte,
) (next []byte, _ error) {
	right, err := load(c, h.right)
	if err != nil {
		return nil, err
	}
	// owed is the number of rows that this call must send even if its results are already large.
	update, owed := stage.Update{Owner: h.ownerOf(c)}, 1
	if change != nil {
		owed = minIndexed
	}

	at := c.Time
	if h.inTimer {
		at = r.Timestamp
	}

	pass := treeScan{tree: h.referrers.SelectKey(c.Group, c.Key, nil), name: verb.Left, from: from, change: change}
	err = h.indexes.scan(c, pass, func(e btree.Entry) (bool, error) {
		if owed <= 0 && c.Full() {
			next = bytes.Clone(e.Key)
			return false, nil
		}
		if h.admits != nil {
			if admitted, err := h.admits(c, e.Key, at); err != nil || !admitted {
				return true, err
			}
		}
		owed--
		return true, h.send(c, r, [2]half{{Key: present(e.Key), Value: present(e.Value)}, right}, update, true)
	})
	return next, err
}

// send emits the update with the result of a pair. r is the change that causes it. refers is false if
// the foreign key can match nothing.
func (h *foreignKeyJoin) send(
	c *keyed.Call, r *record.Record, pair [2]half, update stage.Update, refers bool,
) (err error) {
	if h.ctx.Answer != nil {
		return h.answer(c, r, pair, &update, refers)
	}
	result := *r
	result.Key, result.Group = format.Copy(c.Batch, pair[verb.Left].Key), record.NoGroup
	if update.Row, err = h.tableRow(c, &result, pair); err != nil {
		return err
	}
	h.buf = update.Append(h.buf[:0])
	result.Value = format.Copy(c.Batch, h.buf)
	// passAs emits the record of the call, with its own due time. A timer has no such record.
	if h.Ordered && !h.inTimer {
		passAs(c, r, &result, result.Value)
	} else {
		c.EmitRecord(result)
	}
	return nil
}
