package admin

import "github.com/weirstream/weir/internal/report/jobstatus"

// This file re-exports the types of the status document, so that programs outside this module can
// name them. Package internal/report/jobstatus defines them and documents their fields.
//
// A node is a source, an operator, a sink or a dead-letter topic of the pipeline. The readers of a
// table are the operators and sinks that take it as input.

// WaitBackfill means that a watermark waits for a recomputation: new or changed readers are being
// computed from the stored rows of a table.
const WaitBackfill = jobstatus.WaitBackfill

// Backfill is the progress of a table whose rows are passed to new or changed readers.
type Backfill = jobstatus.Backfill

// Bounded is the progress of a bounded run, as of its last committed checkpoint.
type Bounded = jobstatus.Bounded

// ChannelSum is for a Channel entry that is the sum of several channels. It tells how many they
// are, and how many of them are full.
type ChannelSum = jobstatus.ChannelSum

// Credentials are the certificates and the secret files of one instance.
type Credentials = jobstatus.Credentials

// Certificate is the validity of a file of certificates.
type Certificate = jobstatus.Certificate

// Delivery is one partition of a sink's topic whose records go to a destination.
type Delivery = jobstatus.Delivery

// Diagnosis names the one thing that most holds a job back.
type Diagnosis = jobstatus.Diagnosis

// Verdict tells whether a job is healthy, and why not.
type Verdict = jobstatus.Verdict

// Finding is one reason why a job is not healthy.
type Finding = jobstatus.Finding

// VerdictKind classifies a Verdict or a Finding.
type VerdictKind = jobstatus.VerdictKind

// The kinds of verdicts.
const (
	VerdictHealthy            = jobstatus.VerdictHealthy
	VerdictNotRunning         = jobstatus.VerdictNotRunning
	VerdictServiceUnavailable = jobstatus.VerdictServiceUnavailable
	VerdictSinkBlocked        = jobstatus.VerdictSinkBlocked
	VerdictInputExpiring      = jobstatus.VerdictInputExpiring
	VerdictLoginRefused       = jobstatus.VerdictLoginRefused
	VerdictSourceUnavailable  = jobstatus.VerdictSourceUnavailable
	VerdictNotCommitting      = jobstatus.VerdictNotCommitting
	VerdictWatermarkStalled   = jobstatus.VerdictWatermarkStalled
	VerdictInputWaiting       = jobstatus.VerdictInputWaiting
	VerdictDropping           = jobstatus.VerdictDropping
	VerdictWatermarkBehind    = jobstatus.VerdictWatermarkBehind
	VerdictDiskLow            = jobstatus.VerdictDiskLow
	VerdictViewStale          = jobstatus.VerdictViewStale
	VerdictAwaitingCommit     = jobstatus.VerdictAwaitingCommit
	VerdictWarning            = jobstatus.VerdictWarning
)

// View is the copy of a view on one instance.
type View = jobstatus.View

// ViewState tells whether a view can be read, and why not.
type ViewState = jobstatus.ViewState

// Recent holds what the instances have observed over time, such as stalled watermarks and the
// notices of the last five minutes.
type Recent = jobstatus.Recent

// RecordCount counts the recent records of one node that have the same cause, such as the cause of
// a Notice.
type RecordCount = jobstatus.RecordCount

// Stall is an operator whose watermark does not advance although its input does.
type Stall = jobstatus.Stall

// Drift is an operator whose watermark falls ever further behind its input.
type Drift = jobstatus.Drift

// Disk is the file system of a directory, as one instance sees it.
type Disk = jobstatus.Disk

// Level tells how serious a Diagnosis is.
type Level = jobstatus.Level

// The levels.
const (
	Healthy  = jobstatus.Healthy
	Degraded = jobstatus.Degraded
	Blocked  = jobstatus.Blocked
)

// Cause is a class of reasons for the end of an attempt.
type Cause = jobstatus.Cause

// The causes.
const (
	CauseKafka     = jobstatus.CauseKafka
	CauseFenced    = jobstatus.CauseFenced
	CauseTimeout   = jobstatus.CauseTimeout
	CauseStore     = jobstatus.CauseStore
	CauseState     = jobstatus.CauseState
	CauseOperator  = jobstatus.CauseOperator
	CauseData      = jobstatus.CauseData
	CauseUndecided = jobstatus.CauseUndecided
	CauseOther     = jobstatus.CauseOther
)

// Failure describes a failed attempt.
type Failure = jobstatus.Failure

// Failures remembers how attempts ended: the latest ones, and how many of each cause were followed
// by another attempt.
type Failures = jobstatus.Failures

// Graph is the pipeline as its file describes it.
type Graph = jobstatus.Graph

// NodeKind classifies a GraphNode.
type NodeKind = jobstatus.NodeKind

// The kinds of node.
const (
	SourceNode     = jobstatus.SourceNode
	OperatorNode   = jobstatus.OperatorNode
	SinkNode       = jobstatus.SinkNode
	DeadLetterNode = jobstatus.DeadLetterNode
)

// GraphNode is a source, an operator, a sink or a dead-letter topic.
type GraphNode = jobstatus.GraphNode

// EdgeKind classifies a GraphEdge.
type EdgeKind = jobstatus.EdgeKind

// The kinds of edge.
const (
	RecordEdge = jobstatus.RecordEdge
	ErrorEdge  = jobstatus.ErrorEdge
	LateEdge   = jobstatus.LateEdge
)

// GraphEdge connects two nodes, which it names by their IDs.
type GraphEdge = jobstatus.GraphEdge

// Load tells how busy a node is.
type Load = jobstatus.Load

// PastCheckpoint is a committed checkpoint with the durations of its phases.
type PastCheckpoint = jobstatus.PastCheckpoint

// InputLevel is the risk that Kafka's retention deletes input that is still needed.
type InputLevel = jobstatus.InputLevel

// The levels.
const (
	InputSafe   = jobstatus.InputSafe
	InputNear   = jobstatus.InputNear
	InputUrgent = jobstatus.InputUrgent
	InputGone   = jobstatus.InputGone
)

// InputRisk tells how close retention is to deleting input of one source that a restore would read
// again. It describes the partition with the least time left.
type InputRisk = jobstatus.InputRisk

// Notice counts the records of a source, a step or a sink that were late, dropped, unmatched or cut
// off by a limit, or that show a likely mistake.
type Notice = jobstatus.Notice

// Operator is one step of the plan, over all its subtasks.
type Operator = jobstatus.Operator

// SourceClock describes a source with event time, or a table.
type SourceClock = jobstatus.SourceClock

// SourceTime holds the settings in the section "time" of a source.
type SourceTime = jobstatus.SourceTime

// PartitionClock describes the event time of one partition.
type PartitionClock = jobstatus.PartitionClock

// Histogram counts durations.
type Histogram = jobstatus.Histogram

// Retry is a request that had to be repeated.
type Retry = jobstatus.Retry

// Retries counts retried requests. It keeps the last error, which shows what a stalled job is
// waiting for.
type Retries = jobstatus.Retries

// SavepointSchedule is the state of scheduled savepoints.
type SavepointSchedule = jobstatus.SavepointSchedule

// CallFailure is the kind of a failed call to a service.
type CallFailure = jobstatus.CallFailure

// The kinds.
const (
	CallNotNow        = jobstatus.CallNotNow
	CallMisconfigured = jobstatus.CallMisconfigured
	CallFailed        = jobstatus.CallFailed
)

// Service describes the calls to an external service, by an operator with the verb "call" or by a
// sink with the option "deliver".
type Service = jobstatus.Service

// BatchSizes counts calls by their number of events.
type BatchSizes = jobstatus.BatchSizes

// Outage tells that an instance cannot use a service.
type Outage = jobstatus.Outage

// SchemaVersion is the version of the Status document.
const SchemaVersion = jobstatus.SchemaVersion

// State is the lifecycle state of a job.
type State = jobstatus.State

// The states of a job.
const (
	Starting   = jobstatus.Starting
	Recovering = jobstatus.Recovering
	Running    = jobstatus.Running
	Draining   = jobstatus.Draining
	Stopped    = jobstatus.Stopped
	Failed     = jobstatus.Failed
)

// Status is the document of /api/v1/job: a snapshot of a job at one moment.
type Status = jobstatus.Status

// Identity says which job this is, and who runs it.
type Identity = jobstatus.Identity

// Incidents lists the retries, restarts and failures of a job.
type Incidents = jobstatus.Incidents

// Role is the role of an instance in a cluster.
type Role = jobstatus.Role

// The roles.
const (
	RoleCoordinator = jobstatus.RoleCoordinator
	RoleWorker      = jobstatus.RoleWorker
	RoleSpare       = jobstatus.RoleSpare
)

// Member is one instance of a cluster.
type Member = jobstatus.Member

// Preload is the progress of an instance that downloads the state of other instances' subtasks.
type Preload = jobstatus.Preload

// Peers describes an instance's connections and readiness within its cluster.
type Peers = jobstatus.Peers

// RevisionCheck says whether the revision of an instance could take over the job.
type RevisionCheck = jobstatus.RevisionCheck

// CheckResult is the outcome of a RevisionCheck.
type CheckResult = jobstatus.CheckResult

// The outcomes.
const (
	CheckPending    = jobstatus.CheckPending
	CheckPassed     = jobstatus.CheckPassed
	CheckFailed     = jobstatus.CheckFailed
	CheckSuperseded = jobstatus.CheckSuperseded
)

// Checkpoints are the checkpoints of a job.
type Checkpoints = jobstatus.Checkpoints

// Store is the status of the checkpoint store.
type Store = jobstatus.Store

// Memory is the memory use of an instance.
type Memory = jobstatus.Memory

// Committed is a checkpoint whose results are visible.
type Committed = jobstatus.Committed

// InProgress is a checkpoint that is triggered and not yet committed.
type InProgress = jobstatus.InProgress

// Transaction is an open transaction of the job.
type Transaction = jobstatus.Transaction

// SourcePartition is one partition that is read.
type SourcePartition = jobstatus.SourcePartition

// Output is one topic that is written.
type Output = jobstatus.Output

// Subtask is one of the goroutines that process records.
type Subtask = jobstatus.Subtask

// Buffer is a bounded buffer.
type Buffer = jobstatus.Buffer

// Channel is the buffer between two subtasks on one edge of the plan.
type Channel = jobstatus.Channel

// OperatorState is the keyed state of an operator in one subtask.
type OperatorState = jobstatus.OperatorState

// RefusedLogin is a broker that refuses each login of an instance.
type RefusedLogin = jobstatus.RefusedLogin

// Throttle sums up the waits that the brokers' quotas have imposed on one kind of request.
type Throttle = jobstatus.Throttle

// Tracing counts the spans of one instance.
type Tracing = jobstatus.Tracing

// Wait tells what holds the watermark of an operator back, and so keeps its windows open.
type Wait = jobstatus.Wait

// WaitReason classifies a Wait.
type WaitReason = jobstatus.WaitReason

// The reasons.
const (
	WaitUnreported  = jobstatus.WaitUnreported
	WaitLoading     = jobstatus.WaitLoading
	WaitPaused      = jobstatus.WaitPaused
	WaitTransaction = jobstatus.WaitTransaction
	WaitLag         = jobstatus.WaitLag
	WaitNoRecord    = jobstatus.WaitNoRecord
	WaitQuiet       = jobstatus.WaitQuiet
	WaitRetry       = jobstatus.WaitRetry
	WaitService     = jobstatus.WaitService
	WaitIdle        = jobstatus.WaitIdle
	WaitData        = jobstatus.WaitData
)

// WatermarkState tells whether a watermark is an ordinary time, is missing, or is the special value
// for the beginning or the end of time.
type WatermarkState = jobstatus.WatermarkState

// The states of a watermark, from the lowest to the highest.
const (
	WatermarkNone      = jobstatus.WatermarkNone
	WatermarkBeginning = jobstatus.WatermarkBeginning
	WatermarkTime      = jobstatus.WatermarkTime
	WatermarkEnd       = jobstatus.WatermarkEnd
)

// Watermark is a position in event time.
type Watermark = jobstatus.Watermark

// WatermarkOf converts milliseconds since the Unix epoch, including the special values that package
// record defines.
func WatermarkOf(millis int64) Watermark { return jobstatus.WatermarkOf(millis) }
