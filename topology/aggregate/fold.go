package aggregate

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/fastpath"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// fold is the operator for any columns.
type fold struct {
	opts      Options
	table     Table
	arguments *accumulate.Arguments
	// order is the order in which columns are updated. Those that can reject a record come first,
	// so that a rejected record changes nothing.
	order []int
	// seen has, for count_distinct, the table of the values that a column has had.
	seen []Table
	// allSeen is the table behind those of seen in form 2, and nil in form 1.
	allSeen Table
	// upcoming is nil without a table in seen.
	upcoming *upcoming
	// value is the state of the current key.
	value value
	// inPlace is nil if every record takes the general path.
	inPlace *inPlace
	// pending, args, results and buf are scratch memory.
	pending       []int
	args, results []row.Value
	buf           []byte
	// emitting is the key group whose rows a barrier emits next.
	emitting record.KeyGroup
}

// timestampSize is the size of the last record's timestamp, which precedes the accumulators if rows
// are emitted at checkpoints.
const timestampSize = 8

func (f *fold) open() (err error) {
	if f.table, err = f.opts.Open(valuesTable); err != nil {
		return err
	}
	f.value.shape = LayoutOf(f.opts.Columns, f.opts.OnCheckpoint, nil).shape()
	if f.value.invalid != nil {
		return f.value.invalid
	}
	f.opts.formulas.Follow(f.opts.Frame)
	if fastpath.Of(f.opts.Frame) != nil {
		f.inPlace = newInPlace(f.value.shape, f.opts.exactSums)
	}
	var columns accumulate.Columns
	f.seen = make([]Table, len(f.opts.Columns))
	for i, c := range f.opts.Columns {
		if c.Function.isDistinct() {
			if f.seen[i], err = f.openSeen(i); err != nil {
				return err
			}
		}
		if accumulate.Function(c.Function).Collects() {
			f.value.summaries[i].ReportTo(f.opts.notices)
		}
		f.order, columns = append(f.order, i), append(columns, c.shared())
	}
	slices.SortStableFunc(f.order, func(a, b int) int {
		return f.opts.Columns[a].Function.rank() - f.opts.Columns[b].Function.rank()
	})
	f.arguments = accumulate.NewArguments(columns, f.opts.Frame, f.opts.notices)
	f.upcoming = f.newUpcoming()
	f.results, f.pending = make([]row.Value, len(f.order)), make([]int, len(f.order))
	return nil
}

// rank sorts the functions that can refuse a record before the others.
func (f Function) rank() int {
	if f == Sum || f == Avg {
		return 0
	}
	return 1
}

// Apply implements step.Func.
func (f *fold) Apply(b *record.Batch, r *record.Record) (bool, error) {
	if r.Value == nil {
		return false, nil
	}
	if r.Key == nil {
		return false, errNoKey
	}
	if r.Side == record.PartialSide {
		return false, f.merge(r)
	}
	var err error
	if f.args, err = f.arguments.Eval(r); err != nil {
		return false, err
	}
	err = f.addRecord(r)
	if err != nil || f.opts.OnCheckpoint {
		return false, err
	}
	result, err := f.row(b)
	if err != nil { // the record stays counted, and its dead letter needs its value
		return false, err
	}
	r.Value = result
	return true, nil
}

// addRecord folds the arguments into the state of r's key.
func (f *fold) addRecord(r *record.Record) error {
	group, size := f.opts.Group(r), f.value.size
	if f.inPlace != nil && f.opts.Lifetime == nil {
		size += f.inPlace.textBytes(f.args)
	}
	switch stored, found, err := f.table.Upsert(group, r.Key, size); {
	case err != nil:
		return step.Fatal(err)
	case !found && size > f.value.size:
		return f.create(group, r, stored)
	case f.inPlace != nil && f.inPlace.add(stored, f.args):
		return f.completeInPlace(group, r, stored)
	default:
		return f.update(group, r, stored)
	}
}

// create is update for a new value that already has room for its texts, and so need not move.
func (f *fold) create(group record.KeyGroup, r *record.Record, stored []byte) error {
	if err := f.value.load(stored[:f.value.size]); err != nil {
		return step.Fatal(err)
	}
	if err := f.add(group, r); err != nil {
		return cmp.Or(step.Fatal(f.table.Put(group, r.Key, make([]byte, f.value.size))), err)
	}
	f.value.grown = true
	return step.Fatal(f.store(group, r.Key, stored))
}

// update folds the arguments into the stored value, which becomes the current value.
func (f *fold) update(group record.KeyGroup, r *record.Record, stored []byte) error {
	if err := f.value.load(stored); err != nil {
		return step.Fatal(err)
	}
	if err := f.add(group, r); err != nil {
		return err
	}
	return step.Fatal(f.store(group, r.Key, stored))
}

// completeInPlace does the part of update that inPlace.add leaves out.
func (f *fold) completeInPlace(group record.KeyGroup, r *record.Record, stored []byte) error {
	if len(f.inPlace.distinct) > 0 {
		if column, err := f.countDistinct(group, r.Key, stored); err != nil {
			f.inPlace.undo(stored)
			return fmt.Errorf("%s: %w", f.opts.Columns[column].Name, err)
		}
	}
	if f.opts.OnCheckpoint {
		binary.BigEndian.PutUint64(stored, uint64(r.Timestamp))
		return nil
	}
	return step.Fatal(f.value.load(stored))
}

// store writes f.value back: in place if its length is unchanged, and with Put otherwise.
func (f *fold) store(group record.KeyGroup, key, stored []byte) error {
	if !f.value.grown {
		copy(stored, f.value.fixed)
		return nil
	}
	whole := f.value.pack()
	if len(whole) == len(stored) {
		copy(stored, whole)
		return nil
	}
	return f.table.Put(group, key, whole)
}

// finite reports whether f is neither NaN nor infinite, so that every format can encode it.
func finite(f float64) bool { return !math.IsNaN(f) && !math.IsInf(f, 0) }

// add folds the arguments into f.value. It does not change the stored value, because the record may
// still be rejected.
func (f *fold) add(group record.KeyGroup, r *record.Record) error {
	if f.opts.OnCheckpoint {
		binary.BigEndian.PutUint64(f.value.fixed, uint64(r.Timestamp))
	}
	for _, i := range f.order {
		if f.args[i].IsNull() {
			continue
		}
		if err := f.addTo(i, f.args[i], group, r.Key); err != nil {
			return fmt.Errorf("%s: %w", f.opts.Columns[i].Name, err)
		}
	}
	return nil
}

// row builds the result row of f.value in the memory of b.
func (f *fold) row(b *record.Batch) ([]byte, error) {
	var err error
	for i := range f.results {
		if f.opts.formulas == nil && f.opts.Schema.Columns[i].Unread {
			continue
		}
		if f.results[i], err = f.value.output(i); err != nil {
			return nil, err
		}
	}
	fields, err := f.opts.formulas.Row(f.results, 0)
	if err != nil {
		return nil, err
	}
	for i := range fields {
		if f.opts.Schema.Columns[i].Unread {
			fields[i] = row.Value{}
		}
	}
	if f.buf, err = f.opts.Schema.Append(f.buf[:0], fields); err != nil {
		return nil, err
	}
	return format.Copy(b, f.buf), nil
}

// emitted and emittedBytes are the number of rows and the approximate size at which a chunk of a
// barrier's output ends. A key group is never split.
const emitted, emittedBytes = 2048, 1 << 20

// emit appends rows for keys that changed since the last barrier, and says whether there may be more of them.
func (f *fold) emit(b *record.Batch) (more bool, err error) {
	for size := 0; int(f.emitting) < f.opts.Groups; f.emitting++ {
		if len(b.Records) >= emitted || size >= emittedBytes {
			return true, nil
		}
		before := len(b.Records)
		if err := f.emitGroup(f.emitting, b); err != nil {
			return false, err
		}
		for i := range b.Records[before:] {
			size += len(b.Records[before+i].Value)
		}
	}
	f.emitting = 0
	return false, nil
}

func (f *fold) emitGroup(group record.KeyGroup, b *record.Batch) error {
	return f.table.Changed(group, func(key, stored []byte) error {
		if err := f.value.load(stored); err != nil {
			return fmt.Errorf("key %q: %w", key, err)
		}
		result, err := f.row(b)
		r := record.Record{
			Key: format.Copy(b, key), Value: result, Group: group, Offset: -1, Partition: -1, Source: -1,
			Timestamp: int64(binary.BigEndian.Uint64(f.value.fixed)),
		}
		if err != nil {
			return step.Refuse(f.opts.Reject, new(r), fmt.Errorf("key %q: %w", key, err))
		}
		b.Records = append(b.Records, r)
		return nil
	})
}

// less orders any two values: numbers by size, strings and composed values by their bytes, unlike kinds by kind.
func less(a, b row.Value) bool {
	switch {
	case a.IsNumber() && b.IsNumber():
		return a.OrderExactly(b) < 0
	case a.Kind() != b.Kind():
		return a.Kind() < b.Kind()
	case a.Kind() == row.IsBool:
		return !a.Bool() && b.Bool()
	}
	return bytes.Compare(a.Text(), b.Text()) < 0
}
