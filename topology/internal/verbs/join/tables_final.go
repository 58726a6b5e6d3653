package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// tableJoin is the handler of a join of two tables.
type tableJoin interface {
	keyed.Handler
	step.Ahead
	// announceLeft is called when a final change of a left row arrives.
	announceLeft(c *keyed.Call, e *envelope)
	// endLeft removes a left row, and makes its result final.
	endLeft(c *keyed.Call, key []byte) error
	// isReferred reports whether the join key has a left row.
	isReferred(c *keyed.Call) (bool, error)
}

// finalTables is a tableJoin whose inputs have final rows.
//
// Each left row has one result, which is final when that row is. A final right row stays while a left
// row refers to it, or until a new row takes its key. A final change waits for the watermark, because
// the other side may be behind.
type finalTables struct {
	tableJoin
	// right has the right rows, marks has the keys of those that are final, and deferred has the
	// final changes that wait for the watermark. deferred also has the end of each row's calm period
	// (see ends), which noteEnd stores under endKey.
	right, marks, deferred verb.Table
	// tag has the side and the key of the current row, and is the tag of its timer. key and end are
	// scratch memory for the keys of deferred.
	tag, key, end []byte
	// For some time after a change, its calm period, a row cannot become final. Until that period
	// ends, a live record need not wait for a final change of the row (doubt.go). calm has its length
	// for each side, in milliseconds. ends is true for a side whose rows have that end stored. That
	// is a side with final rows, in a join that sorts a backlog but takes live records on arrival.
	ends [2]bool
	calm [2]int64
	// rest is the number of milliseconds for which a final left row stays; see rest.go.
	rest int64
	// referrers is nil in a join by primary key.
	referrers *btree.Tree
}

// newFinalTables wraps the handler of a join by primary key or by foreign key. With left_rest, the
// result of a final left row must not change while the row rests. A foreign-key join then calls
// admitRevision before a change of a right row updates such a result.
func newFinalTables(inner tableJoin, out *output, tables map[string]verb.Table) *finalTables {
	h := &finalTables{
		tableJoin: inner, right: tables[rightTable], marks: tables[finalTable], deferred: tables[deferredTable],
		calm: out.ctx.Pace.Calm, rest: out.Rest,
	}
	for side := range h.ends {
		h.ends[side] = out.sides[side].Shape.Final && out.ctx.Pace.Sorts
	}
	if foreign, ok := inner.(*foreignKeyJoin); ok {
		h.referrers = foreign.referrers
		if h.rest > 0 {
			foreign.admits = h.admitRevision
		}
	}
	return h
}

// Record implements keyed.Handler. It postpones a final change, and passes any other to the inner
// join. A new right row is no longer final, and a deleted left row may free a final right row.
func (h *finalTables) Record(c *keyed.Call, r *record.Record) error {
	e, err := open(r)
	if err != nil {
		return err
	}
	// A record with many matches takes several calls. Only the first needs the work below.
	if c.Cursor != nil {
		return h.tableJoin.Record(c, r)
	}

	h.tag = append(append(h.tag[:0], r.Side), e.key...)
	if e.final {
		return step.Fatal(h.postpone(c, r, &e))
	}
	if err := h.reopen(c, r); err != nil {
		return step.Fatal(err)
	}
	if err := h.tableJoin.Record(c, r); err != nil {
		return err
	}
	if err := h.noteEnd(c, r.Side, &e); err != nil {
		return step.Fatal(err)
	}

	switch {
	case !isLeft(r):
		err = h.marks.Delete(c.Group, c.Key)
	case e.row == nil:
		err = h.dropUnreferred(c)
	}
	return step.Fatal(err)
}

// reopen prepares for a change of the row in h.tag, whose final change may still wait. Normally
// that final change is applied first, so that a new row begins. With left_rest, it is cancelled for
// a left row, which thus continues; see rest.go.
func (h *finalTables) reopen(c *keyed.Call, r *record.Record) error {
	if h.rest == 0 || !isLeft(r) {
		return h.applyDeferred(c, record.EndOfTime)
	}
	h.key = verb.AppendKey(h.key[:0], c.Key, h.tag)
	return h.deferred.Delete(c.Group, h.key)
}

// postpone stores a final change until the watermark has passed it.
func (h *finalTables) postpone(c *keyed.Call, r *record.Record, e *envelope) (err error) {
	if isLeft(r) {
		h.announceLeft(c, e)
	}
	if e.nullKey || e.nullPart { // a row with null in its join key matches nothing, and is not stored
		return nil
	}

	// The time record.Beginning is reserved for the timers of the inner join; see Timer.
	at := max(c.Time, record.Beginning+1)
	if h.rest > 0 && isLeft(r) {
		if at, err = h.restEnd(c, e.key, at); err != nil {
			return err
		}
	}
	if err := c.SetTimer(at, h.tag); err != nil {
		return err
	}
	h.key = verb.AppendKey(h.key[:0], c.Key, h.tag)
	return h.deferred.Put(c.Group, h.key, record.AppendTime(nil, at))
}

// Timer implements keyed.Handler. A timer at record.Beginning belongs to the inner join, and any
// other to a final change that waits.
func (h *finalTables) Timer(c *keyed.Call, tag []byte) error {
	if c.Time == record.Beginning {
		return h.tableJoin.Timer(c, tag)
	}

	h.tag = append(h.tag[:0], tag...)
	return step.Fatal(h.applyDeferred(c, c.Time))
}

// applyDeferred applies the waiting final change of the row in h.tag, if it is due by the given
// time. A left row is removed. A right row is marked, and stays while a left row refers to it.
func (h *finalTables) applyDeferred(c *keyed.Call, now int64) error {
	h.key = verb.AppendKey(h.key[:0], c.Key, h.tag)
	at, found, err := h.deferred.Get(c.Group, h.key)
	switch {
	case err != nil || !found:
		return err
	case len(at) != timeSize:
		return errCorrupt
	case record.ReadTime(at) > now:
		return nil
	case h.tag[0] == verb.Left:
		err = h.endLeft(c, h.tag[1:])
	default:
		err = h.marks.Put(c.Group, c.Key, []byte{1})
	}
	if err != nil {
		return err
	}

	if err := h.deferred.Delete(c.Group, h.key); err != nil {
		return err
	}
	if h.tag[0] == verb.Left {
		if err := h.deferred.Delete(c.Group, h.endKey(c, verb.Left, h.tag[1:])); err != nil {
			return err
		}
	}
	return h.dropUnreferred(c)
}

// dropUnreferred removes a final right row that no left row refers to.
func (h *finalTables) dropUnreferred(c *keyed.Call) error {
	if _, final, err := h.marks.Get(c.Group, c.Key); err != nil || !final {
		return err
	}
	if referred, err := h.isReferred(c); err != nil || referred {
		return err
	}

	if err := h.marks.Delete(c.Group, c.Key); err != nil {
		return err
	}
	if err := h.deferred.Delete(c.Group, h.endKey(c, verb.Right, nil)); err != nil {
		return err
	}
	return h.right.Delete(c.Group, c.Key)
}

func (*primaryKeyJoin) announceLeft(*keyed.Call, *envelope) {}

func (h *primaryKeyJoin) endLeft(c *keyed.Call, _ []byte) error {
	c.EmitFinal()
	return store(c, h.rows[verb.Left], nil)
}

func (h *primaryKeyJoin) isReferred(c *keyed.Call) (bool, error) {
	_, found, err := h.rows[verb.Left].Get(c.Group, c.Key)
	return found, err
}

// announceLeft tells the stage Merge that a left row is final. A row with null in its foreign key
// is not stored and gets no call of endLeft, so its update also ends it. Owner names the foreign
// key that the update comes from. It is empty if that whole key is null (nullKey), but not if the
// key only contains a null (nullPart).
func (h *foreignKeyJoin) announceLeft(c *keyed.Call, e *envelope) {
	update := stage.Update{Final: true, Ends: e.nullKey || e.nullPart}
	if !e.nullKey {
		update.Owner = h.ownerOf(c)
	}
	h.sendFinal(c, e.key, update)
}

func (h *foreignKeyJoin) endLeft(c *keyed.Call, key []byte) error {
	h.sendFinal(c, key, stage.Update{Owner: h.ownerOf(c), Final: true, Ends: true})
	return h.setReferrer(c, key, nil)
}

func (h *foreignKeyJoin) sendFinal(c *keyed.Call, key []byte, update stage.Update) {
	h.buf = update.Append(h.buf[:0])
	result := c.Blank()
	result.Key, result.Group, result.Value = format.Copy(c.Batch, key), record.NoGroup, format.Copy(c.Batch, h.buf)
	c.EmitRecord(result)
}

func (h *foreignKeyJoin) isReferred(c *keyed.Call) (found bool, err error) {
	err = h.referrers.SelectKey(c.Group, c.Key, nil).Scan(nil, func(btree.Entry) (bool, error) {
		found = true
		return false, nil
	})
	return found, err
}

var _, _ tableJoin = (*primaryKeyJoin)(nil), (*foreignKeyJoin)(nil)
