package windowed

import (
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Package window divides a key's time into panes, the slices of which windows are made, and decides
// when a window ends. This file supplies what a pane holds: its cell, which has the accumulators of
// the aggregates. A window's row is computed from the merged cells of its panes.
//
// The values of a distinct field can be too many for a cell, so they are stored beside it. The cell
// has only their count or, for a sum or a variance of distinct values, their total. distinct.total
// is nil for a count.

// contents keeps accumulators in panes. It implements window.Contents.
type contents struct {
	schema       row.Schema
	arguments    *accumulate.Arguments
	accumulators *accumulate.Accumulators
	// formulas computes the fields of a row from the results of the accumulators. The caller of
	// newContents sets it.
	formulas *accumulate.Evaluator
	distinct []*distinct
	// call and values are the call and the aggregates' arguments of the last Read. order holds the
	// method value w.position, so that it is not allocated for each record.
	call   *keyed.Call
	values []row.Value
	order  func() []byte
	// isPartial is true if the last Read was of a partial result from pre-aggregation.
	// partial is then its value, which Add merges into the cell. An operator with distinct fields
	// never gets one, because compileCombiner refuses those fields.
	partial   []byte
	isPartial bool
	// merged is the accumulator of the next result. It is empty until the first Merge.
	merged []byte
	// results, unseen and buf are scratch memory.
	results, unseen []row.Value
	buf             []byte
}

// leadingColumns is the number of columns before the aggregates: the start and the end of the
// window.
const leadingColumns = 2

func newContents(ctx *verb.Context, columns accumulate.Columns, s *State) (*contents, error) {
	accumulators, err := accumulate.New(s.Fields)
	if err != nil {
		return nil, err
	}
	accumulators.RunIn(ctx)
	w := &contents{
		schema: ctx.Output, arguments: columns.Bind(ctx), accumulators: accumulators,
		results: make([]row.Value, leadingColumns+len(columns)),
	}
	w.order = w.position
	for _, column := range accumulators.Distinct() {
		d, err := openDistinct(ctx, column, columns[column], s.Window.Merges())
		if err != nil {
			return nil, err
		}
		w.distinct = append(w.distinct, d)
	}
	return w, nil
}

// position returns bytes that sort the records of a window by due time and origin. Only functions
// that depend on the order of the records, such as first, ask for them.
func (w *contents) position() []byte {
	w.buf = w.call.Origin(record.AppendTime(w.buf[:0], w.call.Time))
	return w.buf
}

// EmptySize implements window.Contents.
func (w *contents) EmptySize() int { return w.accumulators.Size() }

// Read implements window.Contents.
func (w *contents) Read(c *keyed.Call, r *record.Record) (err error) {
	if w.readPartial(r) {
		return nil
	}
	w.call = c
	w.values, err = w.arguments.Eval(r)
	return err
}

// Add implements window.Contents. It returns nil if the cell has changed in place, which it does if
// it keeps its length.
func (w *contents) Add(p *window.Pane, cell []byte) ([]byte, error) {
	if w.isPartial {
		return w.addPartial(cell)
	}
	values, err := w.addDistinct(p, cell)
	if err != nil {
		return nil, step.Fatal(err)
	}
	acc, err := w.accumulators.Add(cell, values, w.order)
	if err != nil || len(acc) == len(cell) {
		return nil, err
	}
	return acc, nil
}

// addDistinct adds the values of the distinct fields to a pane, and updates the counts in its cell.
// It returns the values of all fields, with null for those that the pane had already.
func (w *contents) addDistinct(p *window.Pane, cell []byte) (_ []row.Value, err error) {
	if w.distinct == nil {
		return w.values, nil
	}
	if len(cell) < w.accumulators.Size() {
		return nil, errCorrupt
	}
	w.unseen = append(w.unseen[:0], w.values...)
	for _, d := range w.distinct {
		v := w.values[d.column]
		if v.IsNull() {
			continue
		}
		if w.buf, err = w.arguments.AppendDistinct(w.buf[:0], d.column, v); err != nil {
			return nil, err
		}
		n := len(w.buf)
		if d.total != nil {
			w.buf = appendPayload(w.buf, v)
		}
		switch added, err := d.add(p, w.buf[:n], w.buf[n:]); {
		case err != nil:
			return nil, err
		case !added:
			w.unseen[d.column] = row.Value{}
		case d.total == nil:
			w.accumulators.SetCount(cell, d.column, w.accumulators.Count(cell, d.column)+1)
		}
	}
	return w.unseen, nil
}

// Seal implements window.Contents.
func (w *contents) Seal(p *window.Pane, _ []byte) error {
	for _, d := range w.distinct {
		if err := d.seal(p); err != nil {
			return err
		}
	}
	return nil
}

// Move implements window.Contents. Merging the cells counts a distinct value twice if both panes
// have it, so the counts and the totals of distinct fields are corrected while their trees merge.
func (w *contents) Move(to *window.Pane, cell []byte, from *window.Pane, fromCell []byte) ([]byte, error) {
	if len(cell) < w.accumulators.Size() {
		return nil, errCorrupt
	}
	w.buf = append(w.buf[:0], cell[:w.accumulators.Size()]...) // keeps the counts of distinct values
	acc, err := w.accumulators.Merge(cell, fromCell)
	if err != nil {
		return nil, err
	}
	for _, d := range w.distinct {
		inBoth := func(e btree.Entry) (err error) {
			if d.total != nil {
				acc, err = addPayload(w.accumulators, acc, d.column, e.Value, -1)
			}
			return err
		}
		added, err := d.panes.MoveFunc(to.Group, to.Key, from.AppendName(nil), to.AppendName(nil), inBoth)
		if err != nil {
			return nil, err
		}
		if d.total == nil {
			w.accumulators.SetCount(acc, d.column, w.accumulators.Count(w.buf, d.column)+int64(added))
		}
	}
	if len(acc) == len(cell) {
		// acc may be other memory than cell, if its length has changed and then changed back.
		copy(cell, acc)
		return nil, nil
	}
	return acc, nil
}

// MergeCells implements window.CellMerger. The merged cell counts a distinct value twice if both
// cells have it. That does no harm, because Result overwrites the distinct fields from their unions.
func (w *contents) MergeCells(dst, src []byte) ([]byte, error) {
	merged, err := w.accumulators.Merge(dst, src)
	if len(merged) != len(dst) {
		dst = append(dst[:0], merged...)
	}
	return dst, err
}

// Merge implements window.Contents. At the first pane of a result, it also saves the size and the
// total of each union for Result, because dropping the window's finished panes changes the union.
func (w *contents) Merge(p *window.Pane, cell []byte) (err error) {
	if len(w.merged) > 0 {
		w.merged, err = w.MergeCells(w.merged, cell)
		return err
	}
	w.merged = append(w.merged, cell...)
	for _, d := range w.distinct {
		if err := d.beginResult(p); err != nil {
			return err
		}
	}
	return nil
}

// Result implements window.Contents. It encodes the row of the merged panes, with null in the
// columns that nothing reads. A value may be in several of those panes, so a distinct field with a
// union takes its result from there.
func (w *contents) Result(c *keyed.Call, start, end int64) (value []byte, err error) {
	acc := w.merged
	w.merged = acc[:0]
	if len(acc) < w.accumulators.Size() {
		return nil, errCorrupt
	}
	for _, d := range w.distinct {
		switch {
		case d.union == nil:
		case d.total == nil:
			w.accumulators.SetCount(acc, d.column, d.inResult)
		default:
			if acc, err = w.accumulators.Replace(acc, d.column, d.total.inResult); err != nil {
				return nil, err
			}
		}
	}
	w.results[0], w.results[1] = row.OfInt(start), row.OfInt(end)
	var fields []row.Value
	if err = w.accumulators.Results(acc, w.results[leadingColumns:]); err == nil {
		fields, err = w.formulas.Row(w.results, leadingColumns)
	}
	if err != nil {
		// The error includes the window's aggregates, so that a dead letter preserves them.
		if all, failed := w.accumulators.AppendJSON(nil, acc); failed == nil {
			err = fmt.Errorf("%w; the window's results are %s", err, all)
		}
		return nil, err
	}
	for i := range fields {
		if w.schema.Columns[i].Unread {
			fields[i] = row.Value{}
		}
	}
	if w.buf, err = w.schema.Append(w.buf[:0], fields); err != nil {
		return nil, err
	}
	return format.Copy(c.Batch, w.buf), nil
}

// Drop implements window.Contents.
func (w *contents) Drop(p *window.Pane, _ []byte) error {
	for _, d := range w.distinct {
		if err := d.drop(p); err != nil {
			return err
		}
	}
	return nil
}
