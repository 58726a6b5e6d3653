// Package aggregate holds the keyed operator that folds records into one row per key: count, sum,
// min, max, avg, first, last, count_distinct, approx_distinct, percentile, stddev, collect, several
// at once.
//
// This package is part of Weir's implementation. Programs that embed Weir use package weir.
//
// The state of a key is one value, which is updated in place. It has fixed-size accumulators,
// followed by their variable-length parts ("texts"), such as the string that is first, last, min or
// max. The values that count_distinct has seen are in a separate table. Null arguments are ignored,
// as in SQL, and so are tombstones.
package aggregate

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// Table is the keyed state that the operator needs; topology.Table tells the contract.
type Table interface {
	Upsert(group record.KeyGroup, key []byte, size int) (value []byte, found bool, err error)
	Get(group record.KeyGroup, key []byte) (value []byte, found bool, err error)
	Put(group record.KeyGroup, key, value []byte) error
	Warm(records []record.Record, group func(*record.Record) record.KeyGroup) int
	Expire(before int64)
	Changed(group record.KeyGroup, f func(key, value []byte) error) error
}

// Column is one result.
type Column struct {
	Name     string
	Function Function
	// Argument is nil for count().
	Argument *expression.Program
	// Parameter is the number after the argument of percentile and collect, and otherwise empty.
	Parameter string
}

// Schema returns the columns of the resulting rows.
func Schema(columns []Column) row.Schema {
	var s row.Schema
	for _, c := range columns {
		s.Columns = append(s.Columns, row.Column{Name: c.Name, Type: c.shared().Type()})
	}
	return s
}

// Options are what an operator is built from.
type Options struct {
	Columns []Column
	// Schema describes the result rows; see the function Schema. Columns marked Unread are pruned.
	Schema row.Schema
	// Frame runs the arguments.
	Frame *expression.Frame
	// OnCheckpoint emits the last row of each key at a checkpoint, instead of a row for every record.
	OnCheckpoint bool
	// Group returns the key group of a record.
	Group func(*record.Record) record.KeyGroup
	// Open opens a table by name.
	Open func(name string) (Table, error)
	// Groups is the number of key groups.
	Groups int
	// Lifetime is the state TTL, or nil for none. It requires Now and Owns. Owns reports whether a
	// key group belongs to this subtask.
	Lifetime *Lifetime
	Owns     func(record.KeyGroup) bool
	Now      func() time.Time
	// Timed is true if the input has event time, so that no record is due before the watermark.
	// A Lifetime by event time then follows the watermark alone.
	Timed bool
	// Reject applies the on_error policy.
	Reject step.Reject
	// Validator is nil if the records need no validation.
	Validator *step.Validator

	// secondForm is verb.Context.SecondForm.
	secondForm bool
	// exactSums is verb.Context.ExactSums.
	exactSums bool
	// notices is verb.Context.Notices.
	notices *notice.Counters
	// formulas computes the fields of Schema from the Columns. It is nil if the Columns are those fields.
	formulas *accumulate.Evaluator
}

// Operator implements topology.Operator.
type Operator struct {
	*step.Each
	// apply is the function of Each without validation.
	apply step.Func
	fold  *fold
	// clock is nil if the state has no TTL.
	clock *clock
}

// New returns the operator. A single count() takes a fast path with the same state layout.
func New(o Options) (*Operator, error) {
	var c *clock
	if o.Lifetime != nil {
		var err error
		if c, err = newClock(o); err != nil {
			return nil, err
		}
		o.Open = c.open
	}
	f := &fold{opts: o}
	if err := f.open(); err != nil {
		return nil, err
	}
	var apply step.Func = f
	if len(o.Columns) == 1 && o.Columns[0].Function == Count && o.Columns[0].Argument == nil && !o.OnCheckpoint &&
		o.formulas == nil {
		apply = &counter{table: f.table, group: o.Group}
	}
	if c != nil && o.Lifetime.By == EventTime {
		apply = &timed{Func: apply, clock: c}
	}
	return &Operator{Each: step.NewEach(o.Validator.Around(apply), o.Reject), apply: apply, fold: f, clock: c}, nil
}

// ProcessPart implements topology.Parted. Output is chunked because a small record can produce a
// large result from state.
func (o *Operator) ProcessPart(b *record.Batch, bytes int) (rest []record.Record, err error) {
	return o.Part(b, bytes)
}

// Barrier advances the TTL clock. With OnCheckpoint, it also emits the rows of the keys that
// changed since the last barrier.
func (o *Operator) Barrier(_ record.CheckpointID, b *record.Batch) (more bool, err error) {
	if o.clock != nil && o.fold.emitting == 0 {
		if err := o.clock.advance(); err != nil {
			return false, err
		}
	}
	if o.fold.opts.OnCheckpoint {
		return o.fold.emit(b)
	}
	return false, nil
}

var errNoKey = errors.New("the record has no key, and an aggregate needs one")

// counter is the fast path for a single count().
type counter struct {
	table Table
	group func(*record.Record) record.KeyGroup
}

// Ahead implements step.Ahead.
func (c *counter) Ahead(records []record.Record) int { return c.table.Warm(records, c.group) }

// Apply implements step.Func.
func (c *counter) Apply(b *record.Batch, r *record.Record) (bool, error) {
	if r.Value == nil {
		return false, nil
	}
	if r.Key == nil {
		return false, errNoKey
	}
	acc, _, err := c.table.Upsert(c.group(r), r.Key, countSize)
	if err != nil {
		return false, step.Fatal(err)
	}
	n := binary.BigEndian.Uint64(acc) + 1
	binary.BigEndian.PutUint64(acc, n)
	r.Value = b.Alloc(1 + countSize) // a row of one column: the bit that says not null, and the count
	r.Value[0] = 1
	binary.BigEndian.PutUint64(r.Value[1:], n)
	return true, nil
}
