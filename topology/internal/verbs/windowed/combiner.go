package windowed

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/combine"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Pre-aggregation folds the records of a key and pane into one partial result before the exchange;
// see package combine. This file builds those partial results, and merges them into the panes.

// compileCombiner returns nil if the operator cannot merge partial results.
func compileCombiner(c *verb.Compiler, columns accumulate.Columns, s *State) *verb.Combiner {
	switch {
	case s.Window.Sessions():
		combine.Refuse(c, "sessions need the time of every record; use fixed windows, or remove pre_aggregate")
	case s.Window.Provisional:
		combine.Refuse(c, "emit: every_update gives a row for every record; use on_close, or remove pre_aggregate")
	case slices.ContainsFunc(columns, func(c accumulate.Column) bool { return c.Function == accumulate.CountDistinct }):
		combine.Refuse(c, "count_distinct needs every value; use approx_distinct, or remove pre_aggregate")
	case slices.ContainsFunc(columns, func(c accumulate.Column) bool { return c.Function.FoldsDistinct() }):
		combine.Refuse(c, "a sum or a variance of distinct values needs every value; remove pre_aggregate")
	default:
		spec, _ := json.Marshal(s.Window.Spec) // these types always marshal
		// Operators with the same Form can merge each other's partial results. Checkpoints store a
		// digest of this text, so it must not be reworded.
		return &verb.Combiner{
			Form: "window 1 " + string(spec) + s.Fields.Form(), Enabled: c.Args.Get(combine.Option).Text != "false",
			New: func(ctx *verb.Context) (verb.Operator, error) { return newCombiner(ctx, columns, s) },
		}
	}
	return nil
}

// SharesPartials reports whether a partial result may be computed once and then copied to several
// keys, as the optimizer does for ROLLUP (see foldBeforeSets). That excludes functions that depend
// on the order of the records, such as first. It also excludes lists and percentiles, whose
// partial results are about as large as their records.
func (s *State) SharesPartials() bool {
	return !slices.ContainsFunc(s.Fields, func(field accumulate.Field) bool {
		f, _ := accumulate.Parse(field.Function)
		return f.Ordered() || f.Collects() || f.Ranks()
	})
}

// folder implements combine.Folder: it adds records to a partial result. A partial result is an
// accumulator, like the cell of a pane. It is sent as the value of one of the records that it
// replaces, and keeps that record's time. The aggregate therefore assigns it to the same pane, and
// does not take it for late.
type folder struct {
	window.Panes
	sources      []string
	arguments    *accumulate.Arguments
	accumulators *accumulate.Accumulators
	// record and values are the record and the aggregates' arguments of the last Read. order holds the
	// method value f.position, so that it is not allocated for each record.
	record *record.Record
	values []row.Value
	order  func() []byte
	// partial is empty until the first Add.
	partial, buf []byte
}

func newCombiner(ctx *verb.Context, columns accumulate.Columns, s *State) (_ verb.Operator, err error) {
	f := &folder{sources: ctx.Sources, arguments: columns.Bind(ctx)}
	f.order = f.position
	if f.Panes, err = window.NewPanes(s.Window.Spec); err != nil {
		return nil, err
	}
	if f.accumulators, err = accumulate.New(s.Fields); err != nil {
		return nil, err
	}
	f.accumulators.RunIn(ctx)
	return combine.New(f, ctx.Validator()), nil
}

// position returns bytes that sort the records by due time and origin, for functions such as first.
// They are the same bytes that contents.position gives without pre-aggregation.
func (f *folder) position() []byte {
	f.buf = f.record.AppendOrigin(record.AppendTime(f.buf[:0], f.record.Due()), f.sources)
	return f.buf
}

// Read implements combine.Folder.
func (f *folder) Read(r *record.Record) (err error) {
	f.record = r
	f.values, err = f.arguments.Eval(r)
	return err
}

// Add implements combine.Folder.
func (f *folder) Add() (size int, err error) {
	f.partial, err = f.AddTo(f.partial)
	return len(f.partial), err
}

// AddTo implements fuse.Folder.
func (f *folder) AddTo(partial []byte) ([]byte, error) {
	if len(partial) == 0 {
		partial = append(partial, f.accumulators.Empty()...)
	}
	acc, err := f.accumulators.Add(partial, f.values, f.order)
	// An accumulator that keeps its length has changed in place.
	if len(acc) != len(partial) {
		partial = append(partial[:0], acc...)
	}
	return partial, err
}

// Take implements combine.Folder.
func (f *folder) Take() []byte {
	partial := f.partial
	f.partial = partial[:0]
	return partial
}

// readPartial reports whether r is a partial result, and keeps it for the next Add.
func (w *contents) readPartial(r *record.Record) bool {
	if w.isPartial = r.Side == record.PartialSide; w.isPartial {
		w.partial = r.Value
	}
	return w.isPartial
}

// addPartial merges the current partial result into a cell. It returns nil if the cell has changed
// in place.
func (w *contents) addPartial(cell []byte) ([]byte, error) {
	acc, err := w.accumulators.Merge(cell, w.partial)
	if len(acc) == len(cell) {
		return nil, err
	}
	return acc, err
}
