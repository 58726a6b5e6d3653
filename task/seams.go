package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/internal/contracts/verifying"
	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/internal/remote/tracing"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file has what a subtask exchanges with the rest of Weir: the interfaces of its source, sink
// and state, its options, its reports to the coordinator, and its errors.

// Source supplies the fetched batches of one subtask. The subtask's goroutine calls its methods.
type Source interface {
	// Poll returns the next batch, whose records are from one partition. If none is ready, it
	// returns nil, and the source wakes the subtask when one arrives.
	Poll() *record.Batch
	// Release gives a batch back once its records were processed, before the next Poll. Their bytes
	// may be overwritten then.
	Release(*record.Batch)
	// Position returns the start position of a partition that was discovered after the subtask
	// began.
	Position(record.SourcePartition) record.Position
}

// Sink takes the results of one subtask. Its methods are called by the subtask's goroutine and do not block.
type Sink interface {
	// Begin sets the first transaction. It is called once, before the first Write.
	Begin(record.Identity)
	// Write copies the records, with the bytes they refer to. The partition is the record's group mod the output's
	// partition count. A *record.RefusedError names a record that the topic does not take.
	Write(output int, records []record.Record) error
	// Full reports whether the sink applies backpressure. The sink wakes the subtask when that
	// ends.
	Full() bool
	// Flush sends the buffered records, or arranges to wake the subtask for another call when
	// sending is worthwhile. The subtask calls it when idle, and periodically when busy.
	Flush()
	// Barrier ends this subtask's writes to the transaction of checkpoint n, and switches to next.
	// Subtask.Written(n) must be called once all writes of n are acknowledged and none is in
	// flight.
	Barrier(n record.CheckpointID, next record.Identity)
}

// State is the keyed state of one operator in one subtask.
type State interface {
	// Table opens a table, at start only.
	Table(name string) (verb.Table, error)
	// Freeze takes a snapshot of the state as of barrier n. It runs on the subtask's goroutine and
	// takes microseconds.
	Freeze(n record.CheckpointID) Snapshot
	// Tidy does maintenance, such as eviction. It is called between two batches, when no operator
	// refers to the memory of a table.
	Tidy() error
	// Refill does one small step of cache warm-up after a restore, and reports whether more
	// remains. Like Tidy, it is called between batches: when the subtask is idle, and periodically
	// when it is busy.
	Refill() (more bool, err error)
	// Full reports whether the changes that are not yet durable have reached the dirty limit. The
	// subtask should then stop reading its sources until a barrier has passed. It still processes
	// in-flight records unless Stalls is true.
	Full() bool
	// Stalls reports a write stall: the state is Full while an earlier snapshot is still being
	// persisted. The operator takes no records until that ends. Pausing only the sources would not
	// be enough: other subtasks may keep sending, and with a slow checkpoint store their changes
	// would exhaust memory.
	Stalls() bool
	// Filling reports whether the state has reached its soft limit and is close to Full. The next
	// checkpoint should then start early.
	Filling() bool
}

// Snapshot is frozen state that has yet to be persisted.
type Snapshot interface {
	// Persist makes the state durable. It must retry transient failures, because an error ends the
	// attempt. It is called once, from one goroutine, in checkpoint order.
	Persist(ctx context.Context) (record.StateHandle, error)
}

// SizedSnapshot is a Snapshot that knows whether it is small. The snapshot goroutine tests for it,
// and persists the small ones in parallel. A Snapshot without the method counts as large.
type SizedSnapshot interface {
	Snapshot
	// Small reports whether Persist mostly waits for the store. It may then be called from another
	// goroutine, at the same time as for other operators of the same checkpoint.
	Small() bool
}

// ErrStateLost means that the local state can no longer be made durable, as after a failed fsync.
var ErrStateLost = errors.New("the state on this disk must not be trusted any more")

// RecordError stops a job at a record that an operator cannot process, if on_error is fail.
type RecordError struct {
	Operator string
	// Source, Topic, Partition and Offset identify the input record. Source is empty for a result
	// of several records.
	Source, Topic string
	Partition     int32
	Offset        int64
	Cause         error
	// Merged is true if the row may stand for several changes. The error then names no input record.
	// Another attempt with topology.Plan.Unmerged finds that record.
	Merged bool
	// Overridden is true if an operator sets on_error to fail, and the source does not.
	Overridden bool
	// Place is the line of the error in a SQL script, as in job.sql:12, or empty.
	Place string
	// FailingSources is set for a result that no single input record has caused, such as that of a
	// window. It names the sources whose on_error makes the job fail.
	FailingSources string
	// Location has the view, the column and the line of the error. It is zero outside a SQL script.
	Location scriptnames.Location

	// ofStep has the Place and the Cause in terms of the plan's step rather than the SQL script,
	// for InSteps. It is nil without a Location.
	ofStep *RecordError
}

// InSteps returns the message with the name of the step, and without the Location. The `fails` key
// of a user's test may quote that form.
func (e *RecordError) InSteps() string {
	plain := *e
	if e.ofStep != nil {
		plain.Place, plain.Cause, plain.Location = e.ofStep.Place, e.ofStep.Cause, scriptnames.Location{}
	}
	return fmt.Sprintf("%v %s: %v", ErrOperator, e.Operator, &plain)
}

// Error names the record, what is wrong with it, and what may be done.
func (e *RecordError) Error() string { return e.text(e.cause()) }

func (e *RecordError) cause() string {
	column, cause := columnerror.Split(e.Cause)
	// The heading of the message names Location.Column. Keep the column in the cause only if it is
	// another one.
	if column != e.Location.Column {
		cause = e.Cause
	}
	return clip.Middle(fmt.Sprint(cause), topology.MaxErrorBytes)
}

// Redacted returns the message of the error without its cause, which may quote the record.
func (e *RecordError) Redacted() string { return e.text(redact.Mark) }

// text builds the message around cause.
func (e *RecordError) text(cause string) string {
	fix, topic := e.fix(e.whichSources())
	return fmt.Sprintf("%s%s cannot be processed: %s; %s; the next start comes to this record again%s",
		e.heading(), e.input(), cause, fix, topic)
}

// input names the input record.
func (e *RecordError) input() string {
	if e.Source == "" {
		return "a record"
	}
	return fmt.Sprintf("the record at offset %d of %s-%d", e.Offset, e.Topic, e.Partition)
}

// fix returns the advice, which names the setting that decides about this kind of error: in SQL
// terms if the error has a Place in a script, and else in YAML terms. which continues the advice to
// set on_error. topic goes at the end of the message, because the `fails` key of a user's test may
// quote the other parts.
func (e *RecordError) fix(which string) (fix, topic string) {
	policy := ""
	if e.Source != "" {
		policy = fmt.Sprintf(" of source %s (sources.%s.on_error)", e.Source, e.Source)
	}
	if e.Overridden {
		policy = " that this operator or an earlier one sets (operators.NAME.on_error)"
	}
	fix = fmt.Sprintf("the policy%s is to fail: fix the pipeline, or set on_error to dead_letter or drop%s", policy, which)
	switch late := errors.As(e.Cause, new(deadletter.LateError)); {
	case errors.Is(e.Cause, errDeadLetterRefused):
		fix = "fix the dead-letter topic, or name another one"
	case errors.Is(e.Cause, deadletter.ErrTruncate):
		fix = "skip the event, and once the job runs again, run weir rebuild FILE --reload " +
			subscription.SourceOf(e.Source)
	case late && e.Place != "":
		fix = "'weir.on_late' of its table is 'fail': set it to 'dead_letter' or 'drop'; " +
			"a longer WATERMARK delay helps only records that are read later"
		topic = "; 'dead_letter' needs a topic in 'weir.late_topic'"
	case late:
		fix = "on_late of its source is fail: set it to dead_letter or drop; " +
			"a greater time.disorder helps only records that are read later"
	case e.Place != "" && errors.As(e.Cause, new(deadletter.FunctionError)):
		fix = "fix the function, or set 'on_error' in CREATE FUNCTION to 'dead_letter' or 'drop'"
		topic = "; 'dead_letter' needs a topic in the function's option 'dead_letter'"
	case e.Place != "":
		fix = "fix the query, or set 'weir.on_error' in CREATE TABLE to 'dead_letter' or 'drop'" + which
		topic = "; 'dead_letter' needs a topic in 'weir.dead_letter'"
	}
	return fix, topic
}

// heading returns a text such as "job.sql:12: totals, column share: ", or "" outside a script.
func (e *RecordError) heading() string {
	switch at := e.Location; {
	case e.Place == "":
		return ""
	case at.View == "":
		return e.Place + ": "
	case at.Column == "":
		return e.Place + ": " + at.View + ": "
	default:
		return e.Place + ": " + at.View + ", column " + at.Column + ": "
	}
}

// whichSources continues the advice to set on_error. It is empty for a record of one source.
func (e *RecordError) whichSources() string {
	if e.FailingSources == "" {
		return ""
	}
	return " for " + e.FailingSources + " (a result of several records has the strictest policy of its inputs)"
}

// Unwrap returns what is wrong with the record.
func (e *RecordError) Unwrap() error { return e.Cause }

// OperatorDecides reports that the error needs an administrator, because a restart would read the
// same record again.
func (e *RecordError) OperatorDecides() bool { return true }

// ErrOperator marks an error or a panic in an operator. The same input would cause it again.
var ErrOperator = errors.New("operator")

// Report is a subtask's acknowledgement of a checkpoint: its results are written, and its state is
// durable or inside the report.
type Report struct {
	// Urgent marks a request for an early checkpoint, because state is near its dirty limit. Such a
	// report is not an acknowledgement. Checkpoint is the last barrier that the subtask has seen,
	// or 0, and only Attempt and Subtask are set besides.
	Urgent bool `json:",omitempty"`
	// Replayed marks a notice that the subtask has processed all its restored in-flight records;
	// see Options.Paused. Attempt and Subtask are set.
	Replayed   bool `json:",omitempty"`
	Attempt    record.Attempt
	Checkpoint record.CheckpointID
	Subtask    int
	Positions  []record.Position
	States     []record.StateHandle
	// InFlight locates the stored in-flight records, if any. Overtook is true if the barrier was
	// unaligned.
	InFlight []record.InFlight
	Overtook bool
	// Moving is true if some in-flight records are not held for a later barrier, and so go on by
	// themselves. Only a caller in the same process gets it.
	Moving bool `json:"-"`
	// Align is how long channels were blocked for alignment. Freeze is how long processing paused
	// to freeze state. Persist is how long it took to make the state durable. Write is the further
	// wait for the acknowledgement of the sink's writes.
	Align, Freeze, Persist, Write time.Duration
	// Idle is true if the subtask has read no record since the previous barrier. It then sends a
	// report with Awoke before it processes its next record. See Options.ReportIdle.
	Idle bool `json:",omitempty"`
	// Awoke marks a notice that an idle subtask reads records again, after the barrier of
	// Checkpoint. Such a report is not an acknowledgement.
	Awoke bool `json:",omitempty"`
	// Settled is true if the checkpoint holds no unfinished work of the subtask: without further
	// input, only the wall clock can cause a result. See Options.Finite.
	Settled bool `json:",omitempty"`
	// Behind is true if input before the positions may have results in a later checkpoint, apart from
	// those that wait for the watermark. The coordinator then does not record these positions as input
	// whose results are all written.
	Behind bool `json:",omitempty"`
	// Delays tells which topics Behind applies to. Without an entry, it applies to all.
	Delays []Delay `json:",omitempty"`
	// AsksToSettle is true if rows or errors wait for a settled barrier. The coordinator must then set
	// record.Barrier.Settle until a checkpoint has no such report, and then resume all subtasks.
	AsksToSettle bool `json:",omitempty"`
	// Unsettled has the topics of database tables that the barrier has reached unsettled (whole.go).
	Unsettled []string `json:",omitempty"`
	// ServiceDown is true if calls wait for a service that is unavailable. No pause can then settle a
	// barrier, so the coordinator ignores AsksToSettle in all reports of the checkpoint.
	ServiceDown bool `json:",omitempty"`
	// NeedsInput is true if an error will stop the job unless further input completes a change soon. The
	// coordinator ignores AsksToSettle then too.
	NeedsInput bool `json:",omitempty"`
	// Results counts the records that the subtask has written in this attempt, up to the barrier.
	Results int64 `json:",omitempty"`
	// Idleness is set at a final checkpoint, for the partitions with event time.
	Idleness []Idleness `json:",omitempty"`
	// Unsorted describes the input since the previous barrier that was far out of order.
	Unsorted []Unsorted `json:",omitempty"`
}

// Acknowledges reports whether r acknowledges a checkpoint.
func (r *Report) Acknowledges() bool { return !r.Urgent && !r.Replayed && !r.Awoke }

// Alignment determines when a barrier becomes unaligned. It then overtakes queued records, which
// its checkpoint stores as in-flight data. The zero value keeps all barriers aligned.
//
// All subtasks of an attempt must use the same value, because a subtask that goes unaligned blocks
// its inputs until the barriers of the others arrive.
type Alignment struct {
	// Unaligned makes barriers unaligned from the start. Otherwise a barrier becomes unaligned
	// after Timeout, or never if Timeout is 0.
	Unaligned bool          `json:"unaligned,omitempty"`
	Timeout   time.Duration `json:"timeout,omitempty"`
}

// Overtaken holds in-flight records from one subtask to another that a barrier has overtaken.
type Overtaken struct {
	// Edge is the edge of the channel, or NoEdge for records in no channel, such as restored ones.
	Edge, From, To int
	// Targets are where the records go in subtask To.
	Targets []topology.Target
	Records []record.Record
}

// NoEdge is the Edge of records that are in no channel.
const NoEdge = -1

// Restored are records that were in flight at the checkpoint that a subtask is restored from.
type Restored struct {
	// Chain is the chain that processes them, before anything else.
	Chain  int
	Target topology.Target
	// From is the subtask that had sent them.
	From    int
	Records []record.Record
	// spilled, if set, has the records instead.
	spilled *spill.Block
}

// never reports whether unaligned barriers are off.
func (a Alignment) never() bool { return !a.Unaligned && a.Timeout <= 0 }

// Options are what a subtask is built from.
type Options struct {
	// Index is the number of this subtask in the plan.
	Index   int
	Plan    *topology.Plan
	Attempt record.Attempt
	Waker   Waker
	Source  Source
	Sink    Sink
	// State opens the state of a keyed step.
	State func(step int) (State, error)
	Mesh  *exchange.Mesh
	// Positions are those of the partitions that this subtask reads.
	Positions map[record.SourcePartition]record.Position
	// InFlight is the most checkpoints that may be open at once.
	InFlight  int
	Alignment Alignment
	// Synchronous pauses the subtask while its state is persisted, which avoids the copies of
	// copy-on-write.
	Synchronous bool
	// Keep persists the in-flight records of checkpoint n. It may be nil if there never are any.
	// The rules of Snapshot.Persist apply. file is the value for record.InFlight.Subtask. Later
	// checkpoints may refer to the result too.
	Keep func(ctx context.Context, n record.CheckpointID, file int, overtaken []Overtaken) (record.InFlight, error)
	// SpillDir has the temporary files of the rows that outputs hold. If it is empty, they are in the
	// system's directory for such files.
	SpillDir string
	// Restored are the records that were in flight to this subtask, in their order, at the
	// checkpoint that it is restored from.
	Restored []Restored
	// Rereads replace the in-flight records that the plan cannot use.
	Rereads []Reread
	// StopPatience is how long the final barrier waits for services and functions. Its checkpoint
	// then stores the records that still wait. With 0, the barrier waits without a limit.
	StopPatience time.Duration
	// SettleTimeout is how long a barrier waits for unfinished work before it passes unsettled.
	SettleTimeout time.Duration
	// Paused keeps the subtask from reading its sources until Resume, and makes it send one report
	// with Replayed. If any subtask of an attempt has Restored records, all must be Paused.
	Paused bool
	// ReportIdle makes the subtask use Report.Idle and Report.Awoke.
	ReportIdle bool
	// Report sends a report to the coordinator. The snapshot goroutine calls it, and it may block.
	Report func(context.Context, Report) error
	Logger *slog.Logger
	// JobPositions are the positions of all subtasks in the restored checkpoint, including the
	// watermarks of their partitions.
	JobPositions []record.Position
	// Idleness has Report.Idleness of all subtasks at that checkpoint, or is nil.
	Idleness []Idleness
	// StartingWatermarks has, by name, the watermarks at which added sources start; see
	// topology.StartingWatermarks. If it is nil, an added source starts at the highest watermark in
	// JobPositions.
	StartingWatermarks map[string]int64
	// Cutoffs tells where the input of each operator with windows is incomplete; see
	// topology.Graph.Cutoffs. It may be nil.
	Cutoffs cutoff.ByOperator
	// DefersErrors, unless it is nil, reports whether the errors of rows must wait even at a settled barrier.
	DefersErrors func() bool
	// Verified is nil except in the replay of weir verify.
	Verified verifying.ByOperator
	// Skipped, unless it is nil, reports whether an administrator has skipped the input record of r
	// with --seek. Source omits such a record, but state may hold it already. The record is then
	// dropped if its error would end the job.
	Skipped func(r *record.Record) bool
	// ReadAhead is the number of bytes that a partition may read beyond the job's lowest watermark.
	ReadAhead int64
	// Feed tells where the records of Source come from.
	Feed Feed
	// Bounded declares that no record will be added to the input. The watermark of a partition then
	// becomes infinite at its end, which closes all windows. It is for offline runs, and for trial
	// runs whose checkpoints are thrown away.
	Bounded bool
	// Finite is like Bounded, but for a real job that ends at fixed offsets and commits its
	// results. The subtask also sets Report.Settled and Report.Results, so that the coordinator can
	// tell when the job is done.
	Finite bool
	// Cut is nil outside a repair. It has the positions at which Source ends the replay of the
	// input (repair.go). The watermark of each partition ends at the one stored in its position,
	// and the subtask sets Report.Settled.
	Cut []record.Position
	// DelayedUntil, unless it is zero, is the time at which the wall clock stays for the operators that
	// delay records by it. A rebuild sets it.
	DelayedUntil time.Time
	// ActiveAtCut is set for a replay that runs beside the job, and whose cut is only an interim
	// one. It lists the partitions of Cut that still get records, and so must not count as idle.
	// Records that wait for those partitions do not keep a checkpoint from being settled.
	ActiveAtCut []record.Position
	// Muted has the targets that get no records during a rebuild. Their queries are unchanged and
	// keep their state, which already includes the replayed input.
	Muted map[topology.Target]bool
	// Corrector is nil outside a repair.
	Corrector Corrector
	// ReplayEnds are the positions up to which the job has read the input before. Up to there, the
	// source clock recognizes a record from a fast clock by the records that follow it, because the wall
	// clock no longer shows that; see hindsight.go in package sourceclock.
	ReplayEnds []record.Position
	// AllowedDelay is the least delay of the watermarks for the records before the positions
	// AllowedUntil. A replay counts late records in this way.
	AllowedDelay time.Duration
	AllowedUntil []record.Position
	// Now is the wall clock; time.Now if it is nil.
	Now func() time.Time
	// Stopwatch measures how long a partition has been quiet and how long its records have been in
	// Kafka. The default is Now.
	Stopwatch func() time.Time
	// NoRetries stops the job if a service is unavailable, instead of waiting for it. No step then
	// pauses, so barriers also wait for slow functions without a limit.
	NoRetries bool
	// Tracer records the calls to services. It is nil if tracing is off.
	Tracer *tracing.Tracer
	// Sample, unless it is nil, is shown each batch of input, which it must not keep; see sample.go.
	Sample func([]record.Record)
}

// Waker lets a subtask sleep until something changed for it.
type Waker chan struct{}

// NewWaker returns a waker.
func NewWaker() Waker { return make(Waker, 1) }

// Wake ends the present or the next sleep. It never blocks and may be called by any goroutine.
func (w Waker) Wake() {
	select {
	case w <- struct{}{}:
	default:
	}
}
