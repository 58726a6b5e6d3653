// Package latest keeps the last row for each key of a table that has got a new key.
//
// Several rows can share the new key, as two users do if a table of users gets the key email. Even
// under a unique key they do so for a moment, because the deletion of a row and the insertion of
// its successor may come from different subtasks. The step therefore stores all current rows of a
// key, and passes on the one with the greatest version, which is the one that has changed last.
//
// The origin of a row is a hash of its key in the input table, and tells equal rows apart. A final
// row can no longer change, as after its TTL. A backfill computes the rows again after an edit.
//
// An edit is a change of the pipeline between a checkpoint and its restore. The place of a row is
// its position among the rows of its key. "Origin" and "place" have other meanings in package
// keyed.
package latest

import (
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Form tells how a verb stores and emits rows.
type Form interface {
	// Store returns an ID for a row of the change r, and the bytes to store for it. Rows with the same
	// ID count as equal. Both results are valid until the next call. An error is a record error.
	Store(r *record.Record, row []byte) (id, stored []byte, err error)
	// Result returns the value to emit for stored bytes, in the memory of c.Batch.
	Result(c *keyed.Call, stored []byte) ([]byte, error)
}

// maxWatched bounds operator.shared, which serves only to tell the user that rows share a key.
const maxWatched = 4096

// operator is the keyed.Handler of the step, and wraps the keyed.Operator that calls it.
type operator struct {
	*keyed.Operator
	ctx  *verb.Context
	form Form
	rows rows
	// saved has, during a backfill, the places that the rows had before it; see saved.go.
	saved savedPlaces
	// shared has the keys that have changed lately, and have several rows.
	shared map[string]sharedKey
	// replacing holds results back while an outer join upstream replaces a row; see
	// replacements.go.
	replacing replacements
}

// sharedKey is a key with several rows. example locates the record at which that was noticed.
type sharedKey struct {
	example notice.Example
	// pastBarrier is true if the key had several rows at the last barrier too.
	pastBarrier bool
}

// New returns the operator. Its verb must set verb.Compiled.MakesTable, so that a stage after it
// turns the emitted rows into changes. table stores the rows, and must have verb.CompositeKeys.
func New(ctx *verb.Context, table verb.Table, form Form) (_ verb.Operator, err error) {
	o := &operator{ctx: ctx, form: form, rows: rows{tree: btree.New(table)}, shared: map[string]sharedKey{}}
	o.replacing = replacements{byKey: map[string]*replacement{}, sources: ctx.Sources}
	if o.saved, err = openSaved(ctx); err != nil {
		return nil, err
	}

	o.Operator, err = keyed.New(ctx, keyed.Options{Ordered: ctx.Timed}, o)
	return o, err
}

// CatchesUpAtStop reports whether a stopping job must apply the queued changes that are due before
// its final checkpoint. Package task tests for this method. Without it, that checkpoint could still
// have such changes in the queue, and some edits could not be restored from it.
func (o *operator) CatchesUpAtStop() bool { return o.sorts() }

// sorts reports whether changes wait for the watermark, instead of being applied on arrival.
func (o *operator) sorts() bool { return o.ctx.Timed && !o.ctx.Immediate }

// Ahead implements step.Ahead.
func (o *operator) Ahead(records []record.Record) int {
	const atOnce = 256
	records = records[:min(len(records), atOnce)]
	o.rows.tree.WarmRoots(records, o.ctx.Group, nil)
	o.rows.tree.WarmRoots(records, o.ctx.Group, []byte{indexTree})
	return len(records)
}

// Record implements keyed.Handler. It applies a change to the stored rows of its key, and emits the
// row that is now the latest, or a tombstone if none is left. If only a final row is left, the key
// ends as soon as no earlier change can arrive; see final.go.
func (o *operator) Record(c *keyed.Call, r *record.Record) error {
	o.rows.group, o.rows.key = c.Group, c.Key
	// awaited is set if the result must be held until the rest of a replacement has arrived; see
	// replacements.go. track must see the rows as they are before r is applied.
	awaited, err := o.track(r)
	if err != nil {
		return step.Fatal(err)
	}
	if err := o.apply(c, r); err != nil {
		return step.Fatal(err)
	}

	if change.IsFinal(r.Value) {
		c.NoteFinal() // without event time, the key's timer would otherwise wait for a later record
		if err := o.rows.waitUntil(c.Time); err != nil {
			return step.Fatal(err)
		}
	}

	stored, open, err := o.rows.last()
	if err != nil {
		return step.Fatal(err)
	}
	o.watch(r, open > 1)

	var result []byte
	if stored != nil {
		if result, err = o.form.Result(c, stored); err != nil {
			return step.Fatal(err)
		}
	}
	o.replacing.pass(c, r, result, awaited)

	switch {
	// The key has no row left.
	case stored == nil:
		return step.Fatal(o.rows.forget())
	// A row can still change, so the key stays.
	case open > 0:
		return nil
	// Only a final row is left, and no earlier change can follow.
	case c.InOrder():
		return step.Fatal(o.end(c, stored))
	}
	return step.Fatal(o.awaitWatermark(c))
}

// apply changes the stored rows. If the new row cannot be stored, the on_error policy handles the
// record, and the old row is still removed.
func (o *operator) apply(c *keyed.Call, r *record.Record) error {
	before, after, err := change.Rows(r.Value)
	if err != nil {
		return err
	}
	// The tag is an internal header with the time and the origin of the row; see tag.go.
	t := takeTag(r)

	was, err := o.remove(r, before, t.origin)
	// A deletion has no new row, and remove has already stored the row of a final change.
	if err != nil || after == nil || change.IsFinal(r.Value) {
		return err
	}

	p, saved, err := o.saved.take(c, t.origin)
	if err != nil {
		return err
	}
	// Only a row from the scan of a backfill takes its saved place back. A real change is newer.
	if !saved || r.Partition != change.ScannedPartition {
		p = place{version: t.version(c, r, was)}
	}

	id, stored, cause := o.form.Store(r, after)
	if cause != nil {
		return o.ctx.Reject(r, cause)
	}
	return o.rows.add(placed{id, t.origin, p}, stored)
}

// remove takes an old row out of those that can change, and returns its version. If r is a final
// change, the row is kept as a final row; see rows.keepFinal.
func (o *operator) remove(r *record.Record, row, origin []byte) (v Version, err error) {
	if row == nil {
		return v, nil
	}

	// If Store fails for the old row, it also failed when that row arrived. The row was then never
	// stored, so there is nothing to remove.
	if id, stored, cause := o.form.Store(r, row); cause == nil {
		v, err = o.rows.remove(id, origin)
		if err == nil && change.IsFinal(r.Value) {
			err = o.rows.keepFinal(stored, v)
		}
	}
	return v, err
}

// watch tracks the keys that have several rows, so that Barrier can report them in a notice.
func (o *operator) watch(r *record.Record, several bool) {
	_, watched := o.shared[string(r.Key)]
	switch {
	case watched && !several:
		delete(o.shared, string(r.Key))
	case !watched && several && len(o.shared) < maxWatched:
		example := notice.Example{Source: r.Source, Partition: r.Partition, Offset: r.Offset}
		o.shared[string(r.Key)] = sharedKey{example: example}
	}
}

// Barrier implements verb.Operator. It first emits the results that wait for a replacement. It then
// reports the keys with several rows in a notice. A key counts only at its second barrier, because
// the first one may have overtaken the deletion of the other row.
func (o *operator) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	if more, err := o.replacing.releasePart(b); more || err != nil {
		return more, err
	}

	for key, s := range o.shared {
		if !s.pastBarrier {
			o.shared[key] = sharedKey{example: s.example, pastBarrier: true}
			continue
		}

		delete(o.shared, key)
		if o.ctx.Notices.Count(notice.KeyShared) {
			s.example.Text = fmt.Sprintf("several rows have the key %q", key)
			o.ctx.Notices.Keep(notice.KeyShared, s.example)
		}
	}
	return o.Operator.Barrier(n, b)
}
