package dag

import (
	"time"

	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/internal/contracts/verifying"
	"github.com/weirstream/weir/internal/remote/tracing"
	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/internal/report/keyretry"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/eval/scanshare"
	"github.com/weirstream/weir/topology/verb"
)

// This file is the contract between a plan and the subtask that runs it. A plan has a Builder for
// each step. Each subtask calls it with an OperatorContext, which provides state, clocks and error
// handling, and gets its own Operator. Package task then passes batches of records to that
// operator.
//
// ../doc.go defines "stamp", "due time", "backlog" and "lookup".

// Parted is an Operator with chunked output. Its results may be much larger than its input, as with
// an aggregate that keeps long strings. Package task calls ProcessPart in place of Process if an
// operator has it, which bounds the memory for the results of one batch.
type Parted interface {
	verb.Operator
	// ProcessPart processes records only until the results reach about the given number of bytes.
	// rest holds the unprocessed records, which must be processed before any others. Later changes
	// to b.Records do not affect rest.
	ProcessPart(b *record.Batch, bytes int) (rest []record.Record, err error)
}

// Gated is an Operator that follows a source and that may have to wait before it can process a
// batch, as a decoder waits for a schema from the registry. Package task uses these methods only
// for a step that the plan marks as Gated.
type Gated interface {
	verb.Operator
	// Ready reports whether Process can take the records. It never blocks. After false, the operator
	// calls OperatorContext.Wake when it is worth asking again.
	Ready(records []record.Record) bool
	// Complete returns r with the fields that Process has skipped. r comes from the last batch, whose
	// bytes must still be valid.
	Complete(r *record.Record) *record.Record
}

// OperatorContext is what an operator is built with.
type OperatorContext struct {
	// Groups is the number of key groups of the job.
	Groups int
	// State opens the operator's keyed state. Names are unique within the operator.
	State func(name string) (verb.Table, error)
	// Owns reports whether a key group belongs to the subtask.
	Owns func(record.KeyGroup) bool
	// Fronts is true if each watermark comes with a record.Front, which tells up to what time the
	// records in Kafka have been read. Only then does the operator sort a backlog.
	Fronts bool
	// WithoutKafka is true if the records come from files or a test. They then have no meaningful
	// time of arrival, so a TTL does not use that time.
	WithoutKafka bool
	// LookupClock is the clock by which a lookup forgets former rows of its table. The lookup keeps
	// them for a while, so that a record which had to wait still sees the row of its own time. It is
	// nil unless streams wait for their tables to be read.
	LookupClock func() time.Duration
	// Now is the wall clock.
	Now func() time.Time
	// Reject applies the on_error policy to a record that could not be processed. It returns nil if
	// the record is dropped, or goes to the dead-letter topic in the same transaction. An error
	// ends the attempt, which is the current run of the job.
	Reject func(r *record.Record, cause error) error
	// SourceName and TopicName give the names for a value of record.Record.Source.
	SourceName func(source int32) string
	TopicName  func(source int32) string
	// Sources are the names of all sources.
	Sources []string
	// Late applies the on_late policy to a record. Its result means the same as that of Reject.
	Late func(r *record.Record, cause error) error
	// Stamp gives a record of the batch that a source has just delivered its due time, and advances
	// the watermark of its partition. hasTime is false for a tombstone without an event time.
	Stamp func(r *record.Record, hasTime bool)
	// Early is called before Stamp for a record whose event time is more than Timing.ClockTolerance
	// after its Kafka timestamp. At that point, r.Timestamp is still the Kafka timestamp. It may be
	// nil.
	Early func(r *record.Record, eventTime int64)
	// DeadLetters reports whether a record of a source becomes a dead letter if a function fails on
	// it. A verb that may blame a good record asks first, because only a dead letter can be recovered.
	DeadLetters func(source int32) bool
	// Merges lets the verb leave out all but the last result of each key between two barriers. For
	// the stage Sequence, which keeps the times of each key's rows ascending, it means that a step
	// upstream does so; see stage.NewSequence.
	Merges bool
	// Throttle makes the chain of the step take nothing from its throttled edges while isFull returns
	// true. It may be nil.
	Throttle func(isFull func() bool)
	// These go to the verb; verb.Context describes each. They let it repeat requests, wake the
	// subtask, trace its calls and count what it drops.
	Retrier   verb.Retrier
	Wake      func()
	NoRetries bool
	Tracer    *tracing.Tracer
	Notices   *notice.Counters
	// Replays is true while a rebuild or a rollback reads the input again.
	Replays bool
	// AllowedDelay goes to verb.Context.
	AllowedDelay time.Duration
	// KeyRetries reports the keys that wait for a retry. Failing delays the error for a row of a
	// table until the next checkpoint, so that an update of the row can still cancel it. Both may be
	// nil.
	KeyRetries *keyretry.Monitor
	Failing    *failing.Rows
	// Aligned promises that no barrier of the attempt overtakes records. Checkpoints then store no
	// in-flight records, so steps may leave out the columns that only a later edit could need.
	Aligned bool
	// Remote is true if the subtask sends records to other instances. Pruning their columns first
	// then saves network traffic; see marks.go.
	Remote bool
	// Scans lets steps share one scan of a JSON value. It may be nil.
	Scans *scanshare.Table
	// Cutoffs tells which windows have an incomplete input. It may be nil.
	Cutoffs cutoff.ByOperator
	// Verified is nil except in the replay of weir verify.
	Verified verifying.ByOperator

	// setup is set by Configure.
	setup StepSetup
}

// Builder builds the operator of a step for one subtask.
type Builder = func(OperatorContext) (verb.Operator, error)

// Configure returns a builder that first lets set fill in the StepSetup, which has the planner's
// decisions for the step, and then calls build.
func Configure(build Builder, set func(*StepSetup)) Builder {
	return func(ctx OperatorContext) (verb.Operator, error) {
		set(&ctx.setup)
		return build(ctx)
	}
}
