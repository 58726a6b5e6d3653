// Package aggregate holds the keyed operator that folds records into one row per key: count, sum,
// min, max, avg, first, last, count_distinct, approx_distinct, percentile, stddev, collect, several
// at once.
//
// Package accumulate computes the functions, and package expiry has the rules of the TTL. The state
// of a key is one entry, which is updated in place. The values that count_distinct has seen are in a
// separate table. Null arguments are ignored, as in SQL, and so are tombstones.
//
// # Ways to run
//
// Without a TTL, or with one by processing time, [Operator] adds each record to the entry of its
// key (fold.go). With a TTL by event time or with final_at, expiring.go wraps that in an operator
// of package keyed, which provides timers and the order of records. Package retract has the
// aggregate over a table.
//
// # Terms
//
//	field           One call of an aggregate function, such as n: count(). Also called a column.
//	formula         An expression over the results of calls, such as sum(amount) / count().
//	table           A named part of the operator's state. "values" has the entry of each key.
//	entry           The stored value of one key: a header with times, and then the accumulator.
//	accumulator     The running values of all fields of one key, as bytes.
//	distinct field  A field that takes each value only once, such as count_distinct. It stores the
//	                values that it has seen; see seen.go.
//	layout          The description of the state that a checkpoint stores; see [Layout].
//	form            The version of the stored bytes. The operator writes form 3, and a restore
//	                converts the forms 1 and 2.
//	Kept, Last      The two times in the header of an entry with a TTL (expiry.Use). Last is the
//	                greatest time of the key's records, and decides whether the next record starts
//	                the key again. The TTL for removing the entry runs from Kept, which may be later.
//	horizon         A threshold for each key group. An entry that was last used before it counts
//	                as absent, and the state store drops it later. This saves a timer for each key.
//	mark            The stored time and horizon of one key group.
//	undated         Without a time. A key is undated while none of its records has had a Kafka
//	                timestamp, and does not expire in that time.
//	pending row     With emit: on_checkpoint, a changed result that waits for the next barrier.
//	held row        A result that is put off because nothing downstream needs each row of its key;
//	                see merging.go.
//	partial result  Several records of one key, combined before they reach the subtask of that key;
//	                see combiner.go.
//	edit            A change of the pipeline file, after which the job restores its stored state.
//	final row       A result that can no longer change, because its key has expired. With final or
//	                final_at, the operator tells its readers so, and they free their state too.
package aggregate

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Table is the keyed state that the operator needs. verb.Table documents the methods.
type Table interface {
	Upsert(group record.KeyGroup, key []byte, size int) (value []byte, found bool, err error)
	Get(group record.KeyGroup, key []byte) (value []byte, found bool, err error)
	Put(group record.KeyGroup, key, value []byte) error
	Warm(records []record.Record, group func(*record.Record) record.KeyGroup) int
	Expire(before int64)
	Changed(group record.KeyGroup, f func(key, value []byte) error) error
}

// Column is one call of an aggregate function, and the name of its result.
type Column struct {
	Name     string
	Function Function
	// Argument is nil for count().
	Argument *expression.Program
	// Parameter is the number after the argument of percentile and collect, and otherwise empty.
	Parameter string
}

// shared returns the column as package accumulate has it.
func (c Column) shared() accumulate.Column {
	return accumulate.Column{
		Name: c.Name, Function: accumulate.Function(c.Function), Argument: c.Argument, Parameter: c.Parameter,
		Exact: c.Function == PercentileCont,
	}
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
	// Frame is the environment in which the Argument of each column is evaluated.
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
	// Timed is true if the input has event time, and thus a real watermark. Otherwise a TTL by
	// event time uses a watermark that is estimated from Kafka timestamps; see expiring.go.
	Timed bool
	// Reject applies the on_error policy.
	Reject step.Reject
	// Validator is nil if the records need no validation.
	Validator *step.Validator
}

// context converts the options to the verb.Context that the operator gets in a compiled pipeline,
// so that New can share the code of the verb.
func (o *Options) context() *verb.Context {
	return &verb.Context{
		Frame: o.Frame, Output: o.Schema, Group: o.Group, Groups: o.Groups, Owns: o.Owns, Now: o.Now,
		Timed: o.Timed, Reject: o.Reject, Table: o.table,
		Validator: func() *step.Validator { return o.Validator },
	}
}

// table opens a table with o.Open, and adds a failing Delete if the table lacks that method.
func (o *Options) table(name string) (verb.Table, error) {
	t, err := o.Open(name)
	if whole, ok := t.(verb.Table); ok {
		return whole, err
	}
	return withoutDelete{t}, err
}

// withoutDelete makes a Table a verb.Table. The operator deletes a key only when its row becomes
// final, which Options cannot ask for, so Delete is never needed.
type withoutDelete struct{ Table }

// Delete implements verb.Table.
func (withoutDelete) Delete(record.KeyGroup, []byte) error {
	return errors.New("the table cannot delete a key; give it the method Delete of verb.Table")
}

// Operator is the running aggregate of one subtask. It implements verb.Operator.
type Operator struct {
	*step.Each
	fold *fold
	// expiring is set if keys expire by event time. It then processes the records, and the embedded
	// step.Each is not used for them.
	expiring *expiring
}

// New returns the operator for one subtask without the compiler, so it supports neither formulas nor
// final rows. A compiled pipeline builds its operator in compileVerb.
func New(o Options) (*Operator, error) {
	var columns accumulate.Columns
	for _, c := range o.Columns {
		columns = append(columns, c.shared())
	}
	f, err := newFold(o.context(), LayoutOf(o.Columns, o.OnCheckpoint, o.Lifetime), columns, nil)
	if err != nil {
		return nil, err
	}

	operator := newOperator(f)
	if o.Lifetime.counts(EventTime) {
		operator.expiring, err = newExpiring(f, nil)
	}
	return operator, err
}

// newOperator returns the operator that passes each record to f. A single count() takes the faster
// path of counter, unless it has a TTL or may hold rows back (f.held; see merging.go).
func newOperator(f *fold) *Operator {
	var apply step.Func = f
	if f.onlyCounts && f.layout.Life == nil && f.held == nil {
		apply = &counter{table: f.table, group: f.ctx.Group}
	}
	return &Operator{Each: step.NewEach(f.ctx.Validator().Around(apply), f.ctx.Reject), fold: f}
}

// Process implements verb.Operator.
func (o Operator) Process(b *record.Batch) error {
	_, err := o.Part(b, math.MaxInt)
	return err
}

// Part processes the first records of b, and returns the others. bytes is the approximate limit for
// the size of the results. Part is another name for ProcessPart.
func (o Operator) Part(b *record.Batch, bytes int) (rest []record.Record, err error) {
	if o.expiring != nil {
		return o.expiring.ProcessPart(b, bytes)
	}
	if o.fold.held != nil {
		return o.mergingPart(b, bytes)
	}
	return o.Each.Part(b, bytes)
}

// ProcessPart implements topology.Parted. Output is chunked because a small record can produce a
// large result from state.
func (o *Operator) ProcessPart(b *record.Batch, bytes int) (rest []record.Record, err error) {
	return o.Part(b, bytes)
}

// Advance implements verb.Timed. With a TTL by event time, the watermark removes the expired keys.
// Any other aggregate only passes the watermark on.
func (o *Operator) Advance(w record.Watermark, b *record.Batch) (verb.Progress, error) {
	if o.expiring != nil {
		return o.expiring.Advance(w, cmp.Or(b, new(record.Batch)))
	}
	return verb.Progress{Watermark: w}, nil
}

// Barrier emits the rows that have been put off: the held ones, and with OnCheckpoint those of all
// keys that changed since the last barrier. It emits them in chunks, and must be called again while
// more is true. After the last chunk, it advances the clock of a TTL by processing time, and lets
// the store drop expired keys.
func (o *Operator) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	if o.expiring != nil {
		return o.expiring.Barrier(n, b)
	}
	if more, err := o.fold.emitHeld(b); more || err != nil {
		return more, err
	}
	if more, err := o.fold.emitChanged(b); more || err != nil || o.fold.uptime == nil {
		return more, err
	}
	return false, o.fold.uptime.Step()
}

var errNoKey = errors.New("the record has no key, and an aggregate needs one")

// counter is the fast path for a single count().
type counter struct {
	table verb.Table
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
	r.Value = countOne(b, acc)
	return true, nil
}

// countOne adds a record to the accumulator of a single count(), and returns its row.
func countOne(b *record.Batch, acc []byte) []byte {
	n := binary.BigEndian.Uint64(acc) + 1
	binary.BigEndian.PutUint64(acc, n)
	result := b.Alloc(1 + countSize) // a row of one column: the bit that says not null, and the count
	result[0] = 1
	binary.BigEndian.PutUint64(result[1:], n)
	return result
}
