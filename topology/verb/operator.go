package verb

import (
	"time"

	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/internal/contracts/verifying"
	"github.com/weirstream/weir/internal/remote/tracing"
	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/internal/report/keyretry"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/internal/runtime/position"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// Operator is one step of a chain. Only the goroutine of its subtask calls it. An operator must not
// change the key of a record, unless it declares [Compiled.KeyMeans].
type Operator interface {
	// Process replaces the records of b by the results, in order. An error ends the attempt, so a
	// record error goes to Context.Reject instead. The bytes of the records may be overwritten once
	// the results are passed on: an operator copies what it keeps.
	Process(b *record.Batch) error
	// Barrier is called when barrier n has arrived on every input, before the state is frozen. It
	// appends pending output to b, which arrives empty. If more is true, Barrier is called again when
	// there is capacity for the next part. No record arrives in between.
	Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error)
}

// Timed is an Operator that uses watermarks; see [Compiled.Time].
type Timed interface {
	Operator
	// Advance appends the results that are due before w.Time to b, which arrives empty. It is called
	// often, also with the same watermark, and should do a few milliseconds of work at most. Records
	// and barriers may arrive between two calls.
	Advance(w record.Watermark, b *record.Batch) (Progress, error)
}

// Progress is the result of [Timed.Advance].
type Progress struct {
	// Watermark covers the results so far. No later result may be due before it.
	Watermark record.Watermark
	// Fired is the number of buffered records and timers that the call has processed.
	Fired int
	// More is true if Advance has more to do with the same watermark.
	More bool
	// Alarm is the wall-clock time at which Advance has work, or zero.
	Alarm time.Time
	// Buffered is the size of the waiting records and timers in bytes.
	Buffered int64
	// WaitingForTTL counts the records that wait only because a TTL needs them in the order of time.
	WaitingForTTL int64
	// WaitsForTable is true if records wait for a table that is loading.
	WaitsForTable bool
	// Raised is the greatest time to which the operator has raised the due time of a record, because a
	// quiet period had released that time. FirstDue is the earliest time for which a record may wait
	// in an operator that raises such times. Each is 0 if there is none.
	Raised, FirstDue int64
}

// Func processes one record; see step.Func.
type Func func(b *record.Batch, r *record.Record) (keep bool, err error)

// Apply implements step.Func.
func (f Func) Apply(b *record.Batch, r *record.Record) (bool, error) { return f(b, r) }

// Context is what [Compiled.New] builds an operator with. It belongs to one subtask.
//
// Many fields are decisions of the compiler for one built-in verb. Their comments say so, and a
// verb of another program can ignore them.
type Context struct {
	// Each returns an operator that calls f for each record and applies on_error to its errors and
	// panics. If the operator has state, records without a key are rejected before f sees them.
	Each func(f step.Func) *step.Each
	// Program returns the runnable form of an expression, and nil for nil. Programs run in Frame,
	// after Frame.Load of the record.
	Program func(e Expression) *expression.Program
	Frame   *expression.Frame
	// Table opens one of the tables of [State.Tables].
	Table func(name string) (Table, error)
	// Group returns the key group of a record.
	Group func(r *record.Record) record.KeyGroup
	// Groups is the number of key groups, and Owns reports whether one belongs to this subtask.
	Groups int
	Owns   func(record.KeyGroup) bool
	// Output is the schema of the rows that the operator makes.
	Output row.Schema
	// Now returns the wall-clock time.
	Now func() time.Time
	// LookupClock is for the built-in join. A lookup remembers the recent changes of its table for
	// a limited time, so that a record which had to wait still sees the row of its own time.
	// LookupClock is the clock that measures this time. It is nil unless streams wait for their
	// tables.
	LookupClock func() time.Duration
	// Merges lets the built-in aggregate emit only the last result of each key before a barrier.
	// With IsDimension, it still emits the first result of a key at once, because a join would
	// otherwise lack that row until the barrier.
	Merges, IsDimension bool
	// EachChange tells the built-in join that each record of its stream stands for exactly one
	// input record, and has its Kafka timestamp. A lookup can then tell by the timestamps whether a
	// row changed before or after the record.
	EachChange bool
	// Reject applies on_error to a record. An error from it ends the attempt.
	Reject step.Reject
	// Late applies on_late to a record. An error from it ends the attempt. A late record may still
	// have had an effect, as in some of its windows, and a redrive would then count it twice. Weir
	// assumes that it has, unless the cause has a method Unused() bool that returns true.
	Late step.Reject
	// Sources has the name for each value of record.Record.Source.
	Sources []string
	// Topic returns the topic of one of the Sources.
	Topic func(source int32) string
	// Timed is true if the input has event time. Stamps is true if operators downstream order the
	// results by their stamps.
	Timed, Stamps bool
	// Presorted tells a built-in verb that its records arrive by due time, key and origin.
	Presorted bool
	// Positions, if not nil, tells a built-in verb that the records of a key can overtake each other,
	// so that it must compare their positions to find the first or the last one.
	Positions *position.Reader
	// Immediate tells a built-in verb to handle its records on arrival, even if they have event time.
	Immediate bool
	// Pace tells a built-in verb how it keeps the order of time for a TTL. A backlog is read out of
	// order between partitions, and could otherwise make keys expire early; see package pace.
	Pace pace.Step
	// LendsStamps permits a built-in verb to give its results stamps that are valid only until the
	// batch is reset; see record.Batch.LendStamp.
	LendsStamps bool
	// SecondForm is not used, because each verb has one state form.
	SecondForm bool
	// ExactSums is not used, because all sums of floats are exact.
	ExactSums bool
	// RowKeys is not used, because top makes the keys of its rows.
	RowKeys string
	// OldRows tells the built-in top to emit the old row of each change along with the new one. The
	// table of its results normally adds the old row, but here it stores none; see [Ranked.CanLend].
	OldRows bool
	// NetColumns, if not nil, permits the built-in verb top to merge the changes of a row. Its
	// results then go only to a sink with net changes, which writes these columns.
	NetColumns []string
	// MarksMoves tells the built-in top or join to mark each deletion after which the row returns,
	// as when a row changes its rank, or an outer join finds its match. A later step holds such a
	// deletion back, so that a consumer does not see the row vanish for a moment.
	MarksMoves bool
	// AwaitsReplacements makes a verb with [Traits.LatestWins] that later step for an outer join. It
	// holds the result of a key until the replacement arrives, at most until the next barrier.
	AwaitsReplacements bool
	// Cutoff tells a built-in verb with windows for which event times its input is incomplete,
	// because the job reads only a part of a topic. It may be nil.
	Cutoff *cutoff.Cutoff
	// Prune returns the value of the record in Frame without the columns that nothing reads. It may be
	// nil, and is nil for all but the built-in verbs.
	Prune func(b *record.Batch, value []byte) []byte
	// Pairing tells the built-in join how to find its pairs. It may be nil.
	Pairing *pairing.Plan
	// Answer is set if the built-in join is a part of a star: the foreign-key joins of one
	// table that run as a unit (package star). Such a join emits only the matching right row, in
	// place of a joined row. Answer appends that message to dst.
	//
	// owner identifies the foreign key. left is nil if a change of the right row causes the
	// message, and right is nil if no row matches. refers is true if the join has stored the key of
	// the left row.
	Answer func(dst, owner, left, right []byte, refers bool) ([]byte, error)
	// WholeLists is the setting compiler.whole_lists. With it, a call of collect with the highest
	// limit, 1000, keeps any number of values, and only their size in bytes is limited.
	WholeLists bool
	// Lookup returns the row of a key, or nil. It is set if the second input has [Side.File].
	Lookup func(key []byte) []byte
	// LookupKeys returns the keys that Lookup has, sorted.
	LookupKeys func() []string
	// Wake makes the subtask poll an [Async] operator. Any goroutine may call it.
	Wake func()
	// Retrier lets the operator wait for something outside Weir without blocking its subtask. It is
	// nil unless the verb has set [Compiled.Retries].
	Retrier Retrier
	// KeyRetries is for the built-in verbs with the option retry. It may be nil.
	KeyRetries *keyretry.Monitor
	// DeadLetters reports whether a record of a source becomes a dead letter if the user's function
	// fails on it. It may be nil.
	DeadLetters func(source int32) bool
	// NoRetries asks an [Async] operator to fail where it would wait for an outage to end, as in a test.
	NoRetries bool
	// Replays is true while a rebuild or a rollback reads the input again.
	Replays bool
	// Verified is for the built-in verbs. It is nil except in the replay of weir verify.
	Verified *verifying.Operator
	// AllowedDelay is the delay of the watermarks for the records that weir rebuild --count-late has
	// counted, or 0. Those can be so far out of order.
	AllowedDelay time.Duration
	// Tracer records the calls of the built-in verbs. It is nil if tracing is off.
	Tracer *tracing.Tracer
	// Notices counts what the built-in verbs drop or cut. It may be nil.
	Notices *notice.Counters
	// Failing holds the error of a table's row until the checkpoint, so that a later change of that
	// row can cancel it. A built-in verb tells it which row a rejection concerns. It may be nil.
	Failing *failing.Rows
	// Validator returns the JSON validator, which may be nil, for an operator that does not use
	// Each. An operator that takes it in New must run it on every record. If New calls neither
	// Validator nor Each, Weir validates each batch beforehand, which costs a second scan.
	Validator func() *step.Validator
}

// Table is keyed state of one operator in one subtask: byte strings by key within a key group. Only
// the goroutine of the subtask calls it. A returned slice is valid until the next call on the same
// table or the end of the batch.
type Table interface {
	// Upsert returns the value of key for change in place, and marks it as changed. An absent key
	// gets a zeroed value of size bytes. An existing value keeps its length.
	Upsert(group record.KeyGroup, key []byte, size int) (value []byte, found bool, err error)
	// Get returns the value of key for reading.
	Get(group record.KeyGroup, key []byte) (value []byte, found bool, err error)
	// Put stores a copy of value.
	Put(group record.KeyGroup, key, value []byte) error
	// Delete removes key. Removing an absent key is not an error.
	Delete(group record.KeyGroup, key []byte) error
	// Warm prefetches the keys of the first records, so that waits for memory or disk overlap. group
	// returns the key group of a record that has a key. Warm returns the number of records that it
	// covered, at least one, and changes nothing.
	Warm(records []record.Record, group func(*record.Record) record.KeyGroup) int
	// Expire is for a table whose values begin with a number of eight bytes, big endian. It
	// declares that the entries whose number is less than the argument no longer exist, although
	// the table may still return them. Call it before a barrier is passed on. The argument must
	// never decrease.
	Expire(before int64)
	// Changed calls f for each existing key of a key group that was changed since the last barrier.
	// f must not call the table.
	Changed(group record.KeyGroup, f func(key, value []byte) error) error
}
