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

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Operator is the running aggregate of one subtask. It implements verb.Operator.
type Operator struct {
	*step.Each
	fold *fold
	// expiring is set if keys expire by event time. It then processes the records, and the embedded
	// step.Each is not used for them.
	expiring *expiring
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
func (o *Operator) Process(b *record.Batch) error {
	_, err := o.ProcessPart(b, math.MaxInt)
	return err
}

// ProcessPart implements topology.Parted. It processes the first records of b, and returns the
// others. bytes is the approximate limit for the size of the results, which is needed because a
// small record can produce a large result from state.
func (o *Operator) ProcessPart(b *record.Batch, bytes int) (rest []record.Record, err error) {
	if o.expiring != nil {
		return o.expiring.ProcessPart(b, bytes)
	}
	if o.fold.held != nil {
		return o.mergingPart(b, bytes)
	}
	return o.Each.Part(b, bytes)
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
