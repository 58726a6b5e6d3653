package join

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The joins in this file have a table on each side. Each new left row looks up its right row, and
// later changes of the right table do not revise that result as they would in a foreign-key join.
// Like a foreign-key join, they send each result as a stage.Update to the key of the left row. The
// results are stored under that key, so a change of the left row takes back exactly the result that
// was emitted for it.

// sendUpdate emits an update for the left row e, with the result for the given right row.
func (o *output) sendUpdate(c *keyed.Call, r *record.Record, e *envelope, right half, u stage.Update) (err error) {
	result := *r
	result.Key, result.Group = format.Copy(c.Batch, e.key), record.NoGroup
	if !u.Final {
		if u.Row, err = o.tableRow(c, &result, [2]half{e.own(), right}); err != nil {
			return err
		}
	}
	if !e.nullKey {
		// Owner tells the stage Merge which join key the update comes from. It has the form of
		// stage.AppendOwner, and stays empty for a null key.
		u.Owner = append([]byte{1}, c.Key...)
	}

	result.Value = u.Append(nil)
	c.EmitRecord(result)
	return nil
}

// updateFor returns the stage.Update, still without a result row, for the change e of a left row.
// If the row is deleted or final, the update says that nothing more will come for it from this join
// key (Ends).
func updateFor(e *envelope) stage.Update {
	return stage.Update{Ends: e.row == nil || e.final, Move: e.move, Final: e.final}
}

// latestRowLookup joins each new left row with the row that the right table has at that moment.
type latestRowLookup struct{ lookupJoin }

// Record implements keyed.Handler.
func (h *latestRowLookup) Record(c *keyed.Call, r *record.Record) error {
	if !isLeft(r) {
		return h.lookupJoin.Record(c, r)
	}

	e, err := h.open(r)
	if err != nil {
		return err
	}

	var right half
	// A join key that is null, or has a null in it, matches nothing.
	if !e.nullKey && !e.nullPart {
		if right, err = h.find(c, r); err != nil {
			return err
		}
	}
	return h.sendUpdate(c, r, &e, right, updateFor(&e))
}

// versionLookup joins each left row with the version that the right table had at join.time.
type versionLookup struct {
	*output
	versions versions
	lookups  verb.Table
	key, buf []byte
}

// The first byte of a timer's tag tells its purpose. rowIsDue repeats the lookup of a left row,
// whose key is the rest of the tag. versionExpires removes old versions of the right table.
const rowIsDue, versionExpires = 0, 1

// rowLookup is the entry of a left row in lookupsTable. It is stored as the time, a byte for the
// field final, and then the fields waiting and found. Those two use the encoding that package
// change has for the old and the new row of a change.
type rowLookup struct {
	// time is the row's value of join.time.
	time int64
	// found is the version that the row has found, or nil. It is a copy, so it stays even after
	// join.history has removed that version from the right table.
	found []byte
	// waiting holds the left row while its join.time is in the future, so that the lookup can be
	// repeated then. Meanwhile the row is joined with the version that was current when it changed.
	// final is true if the row has become final while it waits.
	waiting []byte
	final   bool
}

func (l *rowLookup) append(dst []byte) []byte {
	return change.Append(append(record.AppendTime(dst, l.time), flag(l.final, 1)), l.waiting, l.found)
}

func readRowLookup(stored []byte) (l rowLookup, err error) {
	if len(stored) <= timeSize {
		return l, errCorrupt
	}

	l.time, l.final = record.ReadTime(stored), stored[timeSize] != 0
	l.waiting, l.found, err = change.Rows(stored[timeSize+1:])
	return l, err
}

// load returns the entry of a left row, whose time is record.NoTime if there is none. It sets h.key.
func (h *versionLookup) load(c *keyed.Call, rowKey []byte) (rowLookup, error) {
	h.key = verb.AppendKey(h.key[:0], c.Key, rowKey)
	stored, found, err := h.lookups.Get(c.Group, h.key)
	if err != nil || !found {
		return rowLookup{time: record.NoTime}, err
	}
	return readRowLookup(bytes.Clone(stored))
}

// save replaces the entry that load has returned.
func (h *versionLookup) save(c *keyed.Call, l rowLookup) error {
	h.buf = l.append(h.buf[:0])
	return h.lookups.Put(c.Group, h.key, h.buf)
}

// Record implements keyed.Handler.
func (h *versionLookup) Record(c *keyed.Call, r *record.Record) error {
	e, err := h.open(r)
	switch {
	case err != nil:
		return err
	case !isLeft(r) && e.final:
		return h.versions.add(c, nil)
	case !isLeft(r):
		return h.addVersion(c, r, e.row)
	case e.nullKey || e.nullPart:
		return h.sendUpdate(c, r, &e, half{}, updateFor(&e))
	}
	return step.Fatal(h.leftChange(c, r, &e))
}

// addVersion stores the row of the right change r, which is nil for a delete.
func (h *versionLookup) addVersion(c *keyed.Call, r *record.Record, row []byte) error {
	former := func() ([]byte, error) {
		old, _, err := h.versions.at(c, c.Time)
		return old, err
	}
	if err := h.watchVersion(c, r, row, former); err != nil {
		return err
	}
	return h.versions.add(c, row)
}

// leftChange handles a change of a left row that has a join key. An update with the same join.time
// keeps the version that the row has found, which may have left the history since. A row with a new
// time is looked up again. A row that is deleted or final needs no entry any more, unless it still
// waits for a time in the future.
func (h *versionLookup) leftChange(c *keyed.Call, r *record.Record, e *envelope) error {
	old, err := h.load(c, e.key)
	if err != nil {
		return err
	}
	if old.final { // the key returns with a new row
		if err := h.withoutVersion(c, r, &envelope{key: e.key, final: true}); err != nil {
			return err
		}
	}

	switch {
	// The row is final, but its result may still change when the lookup is repeated. So the update
	// lacks Ends, and Timer ends the result later.
	case e.final && old.waiting != nil:
		old.final = true
		if err := h.save(c, old); err != nil {
			return err
		}
		return h.sendUpdate(c, r, e, half{}, stage.Update{Final: true})
	case e.final || e.row == nil:
		return h.withoutVersion(c, r, e)
	}

	time, cause := h.timeOf(r, e)
	if cause != nil {
		if err := h.rejectPair(r, [2]half{verb.Left: e.own()}, cause); err != nil {
			return err
		}
	}
	if cause != nil || time == record.NoTime {
		return h.withoutVersion(c, r, e)
	}

	if time == old.time && old.waiting == nil {
		return h.sendUpdate(c, r, e, half{Key: c.Key, Value: old.found}, updateFor(e))
	}
	return h.lookUp(c, r, e, time)
}

// withoutVersion passes on a change after which the left row needs no entry.
func (h *versionLookup) withoutVersion(c *keyed.Call, r *record.Record, e *envelope) error {
	if err := h.lookups.Delete(c.Group, h.key); err != nil {
		return err
	}
	return h.sendUpdate(c, r, e, half{}, updateFor(e))
}

// timeOf evaluates join.time. It returns record.NoTime for null.
func (h *versionLookup) timeOf(r *record.Record, e *envelope) (int64, error) {
	h.show(r, [2]half{verb.Left: e.own()})
	h.ctx.Frame.Load(&h.result)

	time := record.NoTime
	v, err := h.ctx.Program(h.rowTime).Eval(h.ctx.Frame)
	if err == nil && !v.IsNull() {
		time, err = eventtime.Parse(v, "ms")
	}
	if err != nil {
		return 0, fmt.Errorf("time: %w", err)
	}
	return time, nil
}

// lookUp joins the left row with the version that was valid at the given time, and stores that
// version with the row. If the time is still in the future, the row gets the current version for
// now, and a timer repeats the lookup.
func (h *versionLookup) lookUp(c *keyed.Call, r *record.Record, e *envelope, time int64) error {
	found, known, err := h.versions.at(c, time)
	if err != nil {
		return err
	}
	if !known && h.ctx.Notices.Count(notice.VersionExpired) {
		text := fmt.Sprintf("the row %q with the time %s", e.key, eventtime.Format(time))
		h.ctx.Notices.Keep(notice.VersionExpired, notice.Example{Source: notice.NoSource, Text: text})
	}

	l := rowLookup{time: time, found: found}
	if time > c.Time {
		l.waiting = e.row
		if err := c.SetTimer(time, append([]byte{rowIsDue}, e.key...)); err != nil {
			return err
		}
	} else {
		h.lookedUp.note(c, time)
	}

	if err := h.save(c, l); err != nil {
		return err
	}
	return h.sendUpdate(c, r, e, half{Key: c.Key, Value: found}, updateFor(e))
}

// Timer implements keyed.Handler. It removes old versions, or repeats the lookup of a left row
// whose join.time has come. If that row has become final meanwhile, its result then becomes final
// too.
func (h *versionLookup) Timer(c *keyed.Call, tag []byte) error {
	if len(tag) == 0 {
		return errCorrupt
	}
	if tag[0] == versionExpires {
		return step.Fatal(h.versions.expire(c, tag[1:]))
	}

	key, cause := tag[1:], c.Blank()
	l, err := h.load(c, key)
	// The timer is outdated if the row has since been deleted or has got another time.
	if err != nil || l.waiting == nil || l.time != c.Time {
		return step.Fatal(err)
	}

	if err := h.lookUp(c, &cause, &envelope{key: key, row: l.waiting}, l.time); err != nil || !l.final {
		return step.Fatal(err)
	}
	return step.Fatal(h.withoutVersion(c, &cause, &envelope{key: key, final: true}))
}
