package windowed

import (
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/accumulate"
	"github.com/weirstream/weir/topology/internal/keyed"
	"github.com/weirstream/weir/topology/internal/window"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// contents keeps accumulators in panes. It implements window.Contents.
type contents struct {
	schema       row.Schema
	arguments    *accumulate.Arguments
	accumulators *accumulate.Accumulators
	formulas     *accumulate.Evaluator
	distinct     []*distinct
	// call and values are those of the last Read. order is position as a function value.
	call   *keyed.Call
	values []row.Value
	order  func() []byte
	// partial is the value of the last Read, if isPartial is true.
	partial   []byte
	isPartial bool
	// merged is the accumulator of the next result. It is empty until the first Merge.
	merged  []byte
	results []row.Value
	buf     []byte
}

// leadingColumns is the number of columns before the aggregates.
const leadingColumns = 2

func newContents(ctx *verb.Context, columns accumulate.Columns, s *State) (*contents, error) {
	accumulators, err := accumulate.New(s.Fields)
	if err != nil {
		return nil, err
	}
	accumulators.ReportTo(ctx.Notices)
	w := &contents{schema: ctx.Output, arguments: columns.Bind(ctx), accumulators: accumulators, results: make([]row.Value, leadingColumns+len(columns))}
	w.order = w.position
	for _, column := range accumulators.Distinct() {
		d, err := openDistinct(ctx, column, columns[column].Name, s.Window.Merges())
		if err != nil {
			return nil, err
		}
		w.distinct = append(w.distinct, d)
	}
	return w, nil
}

// position returns bytes that sort the records of a window by due time and origin.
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

// Add implements window.Contents.
func (w *contents) Add(p *window.Pane, cell []byte) ([]byte, error) {
	if w.isPartial {
		return w.addPartial(cell)
	}
	acc, err := w.accumulators.Add(cell, w.values, w.order)
	if err != nil {
		return nil, err
	}
	for _, d := range w.distinct {
		if err := w.addDistinct(d, p, acc); err != nil {
			return nil, step.Fatal(err)
		}
	}
	if len(acc) == len(cell) {
		return nil, nil
	}
	return acc, nil
}

func (w *contents) addDistinct(d *distinct, p *window.Pane, acc []byte) (err error) {
	v := w.values[d.column]
	if v.IsNull() {
		return nil
	}
	if w.buf, err = w.arguments.AppendDistinct(w.buf[:0], d.column, v); err != nil {
		return err
	}
	added, err := d.add(p, w.buf)
	if added {
		w.accumulators.SetCount(acc, d.column, w.accumulators.Count(acc, d.column)+1)
	}
	return err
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

// Move implements window.Contents.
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
		added, err := d.panes.Move(to.Group, to.Key, from.AppendName(nil), to.AppendName(nil))
		if err != nil {
			return nil, err
		}
		w.accumulators.SetCount(acc, d.column, w.accumulators.Count(w.buf, d.column)+int64(added))
	}
	if len(acc) == len(cell) {
		return nil, nil
	}
	return acc, nil
}

// Merge implements window.Contents.
func (w *contents) Merge(p *window.Pane, cell []byte) error {
	if len(w.merged) > 0 {
		merged, err := w.accumulators.Merge(w.merged, cell)
		if len(merged) != len(w.merged) {
			w.merged = append(w.merged[:0], merged...)
		}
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

// Result implements window.Contents.
func (w *contents) Result(c *keyed.Call, start, end int64) (value []byte, err error) {
	acc := w.merged
	if w.merged = acc[:0]; len(acc) < w.accumulators.Size() {
		return nil, errCorrupt
	}
	for _, d := range w.distinct {
		if d.union != nil {
			w.accumulators.SetCount(acc, d.column, d.inResult)
		}
	}
	w.results[0], w.results[1] = row.OfInt(start), row.OfInt(end)
	var fields []row.Value
	if err = w.accumulators.Results(acc, w.results[leadingColumns:]); err == nil {
		fields, err = w.formulas.Row(w.results, leadingColumns)
	}
	if err != nil {
		if all, failed := w.accumulators.AppendJSON(nil, acc); failed == nil { // a dead letter keeps them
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
