package physical

import (
	"errors"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/internal/report/failedrow"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/connect/filetable"
	"github.com/weirstream/weir/topology/internal/runtime/position"
	"github.com/weirstream/weir/topology/verb"
)

// A plan for a count by shop has one source, two chains, one edge and one output:
//
//	chain 0:  source orders -> step total.key
//	edge:     each record goes to the subtask that owns its key group
//	chain 1:  step total -> step out.encode -> output
//
// ../doc.go defines "backfill" and "lookup".

// Plan is the physical plan of a job: what each subtask runs, and how records move between subtasks. Every subtask runs
// every chain, on its own share of the partitions and key groups. Sources, Steps, Edges and Outputs refer to each other
// by index; the lists are in topological order.
type Plan struct {
	Job string
	// Groups is the number of key groups, at least 128. It is a multiple of every output's
	// partition count. It is also a multiple of every input's, unless that would be too large or
	// partitions were added later.
	Groups int
	// Subtasks is the number of subtasks over all instances.
	Subtasks int
	// Owners gives the subtask that owns each key group. That subtask holds the group's state for
	// every keyed step.
	Owners  []int32
	Sources []Source
	Chains  []Chain
	Steps   []Step
	Edges   []Edge
	Outputs []Output
	// Backfill is nil unless SetBackfill has set it.
	Backfill *backfill.Work
	// OutputsAhead is true if the outputs may have newer rows than the state: without transactions, or
	// after the restore of a savepoint. A netted output then writes even a change without a net
	// effect. The job sets it before it builds the steps.
	OutputsAhead bool
	// OutputsInherited is true if any output may have rows that the state does not explain. No step
	// merges changes then; see Merges. InheritedTopics says the same of single topics.
	OutputsInherited bool
	InheritedTopics  []string
	// Unmerged keeps steps from merging successive changes of a row into one. An error in a merged
	// change names no input record, so the job then repeats the attempt with Unmerged to find that
	// record. The job sets it before it builds the steps.
	Unmerged bool
	// Rewinds tells whether offsets may have gone back. The job sets it before it builds the steps.
	Rewinds position.Rewinds
	// Files has the table of each source with a file. The job sets it before it builds the steps.
	Files map[string]*filetable.Table

	// The next four fields hold facts about the stored state that the pipeline alone does not tell,
	// such as an old key form or a column that old rows lack. The restore sets them; see key_rules.go.
	// shortcuts and layOut are explained in shortcuts.go.
	keyRules  *dag.KeyRules
	forms     dag.StateForms
	lacking   blueprint.Lacking
	floors    blueprint.Floors
	shortcuts dag.Shortcuts
	layOut    func()
	// formerOutputs has the number of partitions for each Output.Former.
	formerOutputs map[string]int
}

// Source is a topic to read. Sources belong to chain 0. A pattern has one Source for each topic,
// called SOURCE/TOPIC.
type Source struct {
	Name, Topic string
	// TopicID goes into dead letters. The job sets it before it runs the plan; zero means unknown.
	TopicID record.TopicID
	// Start is where reading begins in a partition without a checkpointed offset.
	Start written.Start
	// Owner is the subtask that reads each partition.
	Owner []int32
	Out   []Target
	// Time is nil if the source has no watermark.
	Time *dag.Timing
	// Table is true if the topic holds the changes of a table.
	Table bool
	// ReadAsOf is true for a table that a join reads at the event times of a stream. A repair then
	// needs each of its records, and not only the last of each key. The status also warns of its
	// delayed changes.
	ReadAsOf bool
	// MayBeLate is true if a record, or a result that it causes, can be late for an operator. A
	// replay then looks for timestamps from a fast clock, which would raise the watermark and make
	// later records late; see hindsight in package sourceclock.
	MayBeLate bool
	// Awaited is true for a table that a join with at: latest reads. Each attempt reads it to its end
	// before the join takes records of the stream.
	Awaited bool
	// Filled is true if the job itself writes a fixed set of rows to the topic once
	// (dag.SourceNode.Fill). The topic then has all its records before the job reads it. With event
	// time, a partition is therefore finished once it is read to its end.
	Filled bool
	// DatesDeletes is true if a tombstone, which has no field with an event time, takes effect at its
	// Kafka timestamp, though never before the earlier records of its partition. Otherwise it gets
	// the greatest event time of its partition.
	DatesDeletes bool
	// Writers is set if the job reads its own output, that is, if one of its sinks writes Topic. It
	// names the sources whose records reach that sink.
	Writers []string
}

// Chain is a sequence of operators that pass batches by direct calls within one goroutine. A chain
// has several inputs where streams meet or records change their subtask; barriers are aligned
// there.
type Chain struct {
	Name string
	// Inputs are the edges that end here. Chain 0 has none: it is fed by the sources.
	Inputs []int
	// DeadLetters is set for the chain that writes the rejected records of all others.
	DeadLetters bool
}

// Step is one operator in a chain.
type Step struct {
	Name string
	// Owner and Role tell programs what the step is for. They are neither stored nor sent to peers.
	Owner dag.Owner
	Role  dag.Role
	// Does is a human-readable summary of the step.
	Does  string
	Chain int
	// New builds the operator for one subtask.
	New func(dag.OperatorContext) (verb.Operator, error)
	Out []Target
	// Keyed is true if the operator has keyed state. Its records then arrive in the subtask that
	// owns their key group.
	Keyed bool
	// Takes describes the step's input schema, beyond the bytes that a source delivers: what the
	// records are keyed by, and the columns of rows. Two plans whose steps differ in Takes cannot
	// exchange records.
	Takes string
	// Along is the partitioning of the step's input: the subtask for each key group. It is nil if
	// any subtask may get any record.
	Along []int32
	// Rejections tells how to handle a record that the step cannot process. The first element is
	// for records without a source, such as those emitted at a checkpoint. One element for each
	// source follows.
	Rejections []Rejection
	// Timed is true if the operator implements verb.Timed and is given watermarks.
	Timed bool
	// EventTime is true if the results have event time.
	EventTime bool
	// Lates tells how to handle a late record, in the order of Rejections.
	Lates []Rejection
	// FunctionError, unless it is nil, replaces Rejections for the errors of the user's function
	// that the verb apply calls.
	FunctionError *Rejection
	// Async is true if the operator implements verb.Async. The step is then the first of its chain,
	// and the only one that the chain's inputs lead to.
	Async bool
	// Retries is true if the operator can pause its step for a retry (verb.Retrier). Records then
	// wait in front of the step, so it can have in-flight records even in chain 0.
	Retries bool
	// Gated is true if the operator implements dag.Gated: it may have to wait for something before
	// it can process a batch. The step is then the only target of a source.
	Gated bool
	// Partial is true if the step's input may lack fields that a source has skipped because nothing
	// reads them. Such a record must be completed (Gated.Complete) before it becomes a dead letter.
	Partial bool
	// KeepsChangesWhole is true if no row can show a part of an input record while one key waits here.
	KeepsChangesWhole bool
	// Combiner is true if the step pre-aggregates the input of the step that it leads to.
	Combiner bool
	// Entrance is true if the step counts the input of an operator whose verb gets only a part of
	// it. That holds for a combiner, and for both sides of a join in a star.
	Entrance bool
	// Backfill is set for a table whose stored rows go to new or changed readers.
	Backfill *backfill.Scan
	// VersionsOf names the source whose table enters a join with at: as_of through this step. If
	// joins share the table, the source clock can give this step a watermark of its own; see
	// sourceclock.Reader.
	VersionsOf string
	// Lookup is set for the steps of a join with at: latest whose table comes from topics.
	Lookup LookupPart

	// partials identifies the format of the partial results that the step can take from a combiner.
	// A checkpoint stores in-flight partial results under a name with this prefix, so that a restore
	// notices a changed format; see DestinationsOf. It is empty if the operator takes none.
	partials string
	// passive is true if nothing in the step waits for the watermark, although it may be Timed.
	passive bool
	// usesFront is explained at UsesFront.
	usesFront bool
	// merges and merger are explained in merging.go.
	merges bool
	merger func(dag.OperatorContext) verb.Operator
}

// LookupPart tells which part of a lookup a step is. It is zero for any other step.
type LookupPart uint8

// The records of LookupStream and the changes of LookupTable meet in LookupJoin.
const (
	LookupStream LookupPart = iota + 1
	LookupTable
	LookupJoin
)

// SetUsesFront sets the result of UsesFront.
func (s *Step) SetUsesFront(uses bool) { s.usesFront = uses }

// UsesFront reports whether a step follows the record.Front, which tells how far the sources have
// read Kafka. Unlike the watermark, the front passes the last records of a quiet topic.
func (s *Step) UsesFront() bool { return s.usesFront }

// SetPassive marks a step in which nothing waits for the watermark. Sources whose records meet only
// in such a step can ignore each other's watermarks.
func (s *Step) SetPassive(passive bool) { s.passive = passive }

// NeedsWatermark reports whether results or expiry in a step wait for the watermark.
func (s *Step) NeedsWatermark() bool { return s.Timed && !s.passive }

// SetPartials sets Step.partials, the format of the partial results that a step can take from a
// combiner.
func (s *Step) SetPartials(prefix string) { s.partials = prefix }

// Late returns what becomes of a late record of the given source.
func (s *Step) Late(source int32) Rejection { return rejectionOf(s.Lates, source) }

// Rejection is what becomes of a record that a step cannot process.
type Rejection struct {
	Policy dag.Policy
	// To is where the record goes if the policy is DeadLetter. Plan.DeadLetter wraps it first.
	To []Target
	// Overridden is true if the policy is Fail although the record's source has another on_error. The
	// error message then points to the on_error of an operator, and not to that of the source.
	Overridden bool
	// FailingSources names the sources whose on_error makes the policy Fail, with commas between
	// them. It is set only for results that no single record caused.
	FailingSources string
	// LeftToCopy is true if the plan has two copies of the step, which get the same records, and the
	// other copy applies on_error. The policy here is then Drop, so that a record is reported once.
	LeftToCopy bool
	// Rows describes the rejected rows for the error of the policy Fail. It may be nil.
	Rows *failedrow.Step

	// inherited is explained at Inherited.
	inherited bool
}

// Inherited returns r for a source that has no on_error of its own. The description of the plan omits
// it, so that it does not change the digest of the plan.
func Inherited(r Rejection) Rejection {
	r.inherited = true
	return r
}

// Rejection returns what becomes of a record of the given source. For results that no single record
// caused (NoSource), the strictest policy of the sources applies.
func (s *Step) Rejection(source int32) Rejection { return rejectionOf(s.Rejections, source) }

// RejectionFor returns what becomes of a record that has failed with cause. A function may have its
// own policy.
func (s *Step) RejectionFor(source int32, cause error) Rejection {
	if s.FunctionError != nil && errors.As(cause, new(deadletter.FunctionError)) {
		return *s.FunctionError
	}
	return s.Rejection(source)
}

// rejectionOf returns the element for a source from a list in the order of Step.Rejections. Without
// such an element, the policy is to fail.
func rejectionOf(list []Rejection, source int32) Rejection {
	// NoSource is -1, so it gets the element 0, and source i gets the element i+1.
	if at := int(source) - NoSource; at >= 0 && at < len(list) {
		return list[at]
	}
	return Rejection{}
}

// Edge carries records from chain From to chain To.
type Edge struct {
	Name     string
	From, To int
	// Route gives the subtask of each key group. It is nil for a forward edge, which stays in its subtask.
	Route []int32
	Out   []Target
	// JobWatermark marks the edge without records that tells every subtask how far the sources of
	// the others are.
	JobWatermark bool
	// Throttled marks the edge whose records wait while the first step of the chain To is full; see
	// dag.OperatorContext.Throttle. The other edges of that chain must let the step catch up.
	Throttled bool
}

// Output is a topic to write, of a sink or for dead letters. Each partition has exactly one writer:
// records reach an output in the subtask that owns the partition, which is the record's key group
// mod Partitions.
type Output struct {
	Name, Topic string
	Partitions  int32
	// Owner is the subtask that writes each partition.
	Owner []int32
	// DeadLetter is true if the output gets only rejected records.
	DeadLetter bool
	// Former is true if the pipeline no longer writes the topic. The output then gets only the
	// records for that topic that were still in the job when the pipeline was edited.
	Former bool
	// Netted is true if all sinks of the topic write only the last change of a key in each
	// checkpoint.
	Netted bool
	// NeverTransient is true for a netted output whose rows cannot show a part of a change.
	NeverTransient bool
	// NetsAtOutput is true for a netted output that gets every update, and must itself find the last
	// one of each key.
	NetsAtOutput bool
	// MergedByTime is true if the output gets every update of a table that avoids transient rows by
	// merging the changes of each due time. It is false if Netted is true.
	MergedByTime bool
	// Rows is true if a sink's record replaces the row of its key. Mergeable is true if a step that
	// may merge changes leads here.
	Rows, Mergeable bool
	// Tombstones tells which tombstones wait, unless Netted is true.
	Tombstones deletion.Hold
	// Announces is true if each waiting tombstone is also written at once, marked as provisional.
	// That is for a topic that feeds a database, which may need a deletion to come before later
	// changes of other keys; see package deletion.
	Announces bool
	// Whole is true if the topic feeds a database table whose transactions end at settled checkpoints.
	Whole bool
	// Refusals has an entry for each chain that writes results here.
	Refusals []Refusal
}

// AwaitsSettled reports whether all rows or all tombstones of o wait for a settled barrier. A
// checkpoint barrier is settled once all results of the records before it have arrived.
func (o *Output) AwaitsSettled() bool { return o.Netted || o.Tombstones == deletion.HoldAll }

// HoldsRows reports whether each row for o may have to wait for a barrier. The rows of a database
// wait in its topic instead, unless the user asks for net changes.
func (o *Output) HoldsRows() bool { return o.Netted || o.MergedByTime && !o.Announces }

// HoldsRecords reports whether any record for o may have to wait for a barrier.
func (o *Output) HoldsRecords() bool { return o.HoldsRows() || o.Tombstones != deletion.HoldNone }

// Refusal says what becomes of the results of one chain that an output's topic does not take.
type Refusal struct {
	Sink  string
	Chain int
	// Rejections are in the order of Step.Rejections.
	Rejections []Rejection
}

// Rejection returns what becomes of a refused result of the given chain and source, and the name of
// the sink.
func (o *Output) Rejection(chain int, source int32) (sink string, r Rejection) {
	for _, refusal := range o.Refusals {
		if refusal.Chain == chain {
			return refusal.Sink, rejectionOf(refusal.Rejections, source)
		}
	}
	return o.Name, Rejection{}
}

// SpareKeySide is the record.Record.Side of a result for a sink with omit_key. Its key is written
// only if the topic refuses records without a key, as a compacted one does.
const SpareKeySide uint8 = 254

// TargetKind tells what a Target's index refers to.
type TargetKind uint8

// The kinds of target.
const (
	ToStep TargetKind = iota
	ToEdge
	ToOutput
)

// Target is where the records of a source, step or edge go next. Several targets each get all records.
type Target struct {
	Kind  TargetKind
	Index int
}

// NoSource is the source index of results that no single record caused.
const NoSource = -1

// Forms tells the steps about stored state that cannot be converted to what the pipeline would
// store today. An example is a table whose rows are stored under their Kafka keys, although its
// source now has a primary_key. The restore fills it in, and the steps read it when they are built.
func (p *Plan) Forms() *dag.StateForms { return &p.forms }
