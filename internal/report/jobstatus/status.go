package jobstatus

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/report/totals"
	"github.com/weirstream/weir/internal/report/verification"
)

// SchemaVersion is the version of the Status document. It goes up when a reader of the old one would be misled.
const SchemaVersion = 1

const (
	// RepairVersion is the Status.RepairVersion of this binary. Each release reports a higher one than
	// the release before it.
	RepairVersion = 6
	// MinRepairVersion is that of the oldest release from which a cluster can roll.
	MinRepairVersion = 5
)

// State is the lifecycle state of a job.
type State string

// The states of a job.
const (
	// Starting: connecting and checking, nothing is restored yet.
	Starting State = "starting"
	// Recovering: resolving in-doubt transactions and restoring state.
	Recovering State = "recovering"
	// Running: records flow and checkpoints are taken.
	Running State = "running"
	// Draining: a stop was requested, and the final checkpoint is in progress.
	Draining State = "draining"
	// Stopped: ended as asked; the last checkpoint is committed, unless a reason says why not.
	Stopped State = "stopped"
	// Failed: ended permanently, with an error that a restart cannot fix.
	Failed State = "failed"
)

// States lists the states of a job.
func States() []State {
	return []State{Starting, Recovering, Running, Draining, Stopped, Failed}
}

// Status is the document of /api/v1/job: a snapshot of a job. Counters start at zero with the
// process. Those of components that are created again for each attempt start at zero with the
// attempt.
type Status struct {
	// The server fills in SchemaVersion, Time, and the ages that are measured from Time.
	SchemaVersion int `json:"schema_version"`
	// Time is when the document was created.
	Time time.Time `json:"time"`
	Identity
	// Revision is a short digest of the pipeline that the job runs. It is absent while an instance of
	// a cluster knows no coordinator.
	Revision string `json:"revision,omitempty"`
	// SavepointVersion is the newest format of savepoints that the instance restores.
	SavepointVersion int `json:"savepoint_version,omitempty"`
	// RepairVersion tells which rebuild requests the instance can read and carry out.
	RepairVersion int   `json:"repair_version,omitempty"`
	State         State `json:"state"`
	// Reason says why the job failed, or what it waits for; empty where there is nothing to say.
	Reason string `json:"reason,omitempty"`
	// Attempt is the number of the present run of the job, from one restore to the next.
	Attempt int64 `json:"attempt"`
	// AttemptReason tells why the attempt was started, such as a rebalance or a failure. It is absent
	// for the first attempt, and if the coordinator's version does not report it.
	AttemptReason string `json:"attempt_reason,omitempty"`
	// Unmerged lists the topics for which the attempt merges no changes, although its plan could.
	Unmerged []Unmerged `json:"unmerged,omitempty"`
	// Bounded is the progress of a job that runs with --until. It is absent between attempts.
	Bounded *Bounded `json:"bounded,omitempty"`
	// Started is when the process began to run the job, AttemptStarted when the attempt began.
	Started        time.Time `json:"started"`
	AttemptStarted time.Time `json:"attempt_started,omitzero"`

	Checkpoints  Checkpoints   `json:"checkpoints"`
	Transactions []Transaction `json:"transactions"`
	// TransactionTimeoutSeconds is the time after which the broker aborts an open transaction; 0 where there are none.
	TransactionTimeoutSeconds float64 `json:"transaction_timeout_seconds,omitempty"`

	// Members lists the instances of the job. It is empty without a cluster.
	Members []Member `json:"members,omitempty"`
	// AbsentMembers names the members of the cluster that are not connected to the coordinator.
	AbsentMembers []string `json:"absent_members,omitempty"`
	// ExpectedMembers is cluster.expect of an ephemeral cluster, which forgets its absent members.
	ExpectedMembers int `json:"expected_members,omitempty"`
	// Peers describes this instance within its cluster. It is absent without a cluster.
	Peers    *Peers            `json:"peers,omitempty"`
	Sources  []SourcePartition `json:"sources"`
	Outputs  []Output          `json:"outputs"`
	Subtasks []Subtask         `json:"subtasks"`
	Channels []Channel         `json:"channels"`
	States   []OperatorState   `json:"states"`
	// Operators are the steps of the plan. Clocks has a SourceClock for each source that has event
	// time or is a table.
	Operators []Operator    `json:"operators,omitempty"`
	Clocks    []SourceClock `json:"clocks,omitempty"`
	// Notices count the records that were late, dropped, unmatched or cut, by cause.
	Notices []Notice `json:"notices,omitempty"`
	// Services are the operators and sinks that call a service.
	Services []Service `json:"services,omitempty"`

	// Graph is the pipeline, and Loads tell how hard its nodes work.
	Graph *Graph `json:"graph,omitempty"`
	Loads []Load `json:"loads,omitempty"`
	// Diagnosis names what holds the job back. The server fills it in.
	Diagnosis *Diagnosis `json:"diagnosis,omitempty"`
	// Verdict tells whether the job is healthy. The server fills it in.
	Verdict *Verdict `json:"verdict,omitempty"`
	// Recent has what the instances have learned by watching the job over time.
	Recent *Recent `json:"recent,omitempty"`

	// Deliveries has the progress of each partition of the sinks that deliver to an external
	// destination, such as an HTTP service or a database.
	Deliveries []Delivery `json:"deliveries,omitempty"`

	// Views lists, for all instances, each view that the pipeline declares or that a client has
	// read.
	Views []View `json:"views,omitempty"`

	// Inputs shows how long Kafka retains the input that a restore would read again. Only the
	// coordinator checks that, about once a minute.
	Inputs []InputRisk `json:"inputs,omitempty"`

	// Damage lists the known faults of the results, oldest first. Totals counts the records that
	// the job has dropped or set aside in its whole life, and Redrivable those that wait for a
	// redrive. The checkpoints store all three. The last two are absent between attempts.
	Damage     []Damage     `json:"damage,omitempty"`
	Totals     totals.List  `json:"totals,omitempty"`
	Redrivable []Redrivable `json:"redrivable,omitempty"`

	// Warnings describe likely mistakes in the pipeline or its topics that do not stop the job. They
	// also have the text of each Damage, for the programs that read only the warnings.
	Warnings []string `json:"warnings,omitempty"`
	// PastWarnings is the subset of Warnings on which nobody has to act now. These do not affect
	// the verdict.
	PastWarnings []string `json:"past_warnings,omitempty"`
	// Redactions has the public form of each text that may quote a record; see AddRedaction. It passes
	// between instances, and the server never shows it.
	Redactions map[string]string `json:"redactions,omitempty"`

	// Memory is that of this instance.
	Memory Memory `json:"memory"`
	// Store is the checkpoint store.
	Store Store `json:"store"`
	// FailingStores has the Store of the other instances that cannot write, by their names.
	FailingStores map[string]Store `json:"failing_stores,omitempty"`
	// RefusedLogins and Disks cover this instance and the instances that run subtasks.
	RefusedLogins []RefusedLogin `json:"refused_logins,omitempty"`
	Disks         []Disk         `json:"disks,omitempty"`
	// SavepointSchedule is absent without savepoints.every.
	SavepointSchedule *SavepointSchedule `json:"savepoint_schedule,omitempty"`
	// Verifications has the last outcome of weir verify, and that of a later run with --tables-only.
	Verifications []verification.Outcome `json:"verifications,omitempty"`
	// Tracing is that of this instance. It is absent if tracing is off.
	Tracing *Tracing `json:"tracing,omitempty"`
	// Credentials are those of this instance.
	Credentials Credentials `json:"credentials,omitzero"`

	Incidents
}

// Identity says which job this is, and who runs it. It is part of the document's top level.
type Identity struct {
	// Job is the job's name, Instance the id of the process.
	Job      string `json:"job"`
	Instance string `json:"instance"`
	// Version is that of the binary.
	Version   string `json:"version"`
	Guarantee string `json:"guarantee,omitempty"`
}

// Incidents lists the retries, restarts and failures of a job. Its fields are at the top level of
// the document.
type Incidents struct {
	// Throttles are the waits that the brokers' quotas have imposed on this instance.
	Throttles []Throttle `json:"throttles,omitempty"`
	// Retries counts retried requests by Kafka error code. The key is "connection" if there was no
	// response, and "no_leader" if the partition had no leader.
	Retries map[string]int64 `json:"retries"`
	// LastRetry is the latest retried request of a commit or a recovery, or nil.
	LastRetry *Retry `json:"last_retry,omitempty"`
	// Restarts counts attempts that ended and were followed by another, by cause.
	Restarts map[Cause]int64 `json:"restarts"`
	// Failures are the latest ends of attempts, oldest first.
	Failures []Failure `json:"failures"`
}

// Role is the role of an instance in a cluster.
type Role string

// The roles.
const (
	// RoleCoordinator triggers and commits checkpoints, and also runs subtasks.
	RoleCoordinator Role = "coordinator"
	// RoleWorker runs subtasks.
	RoleWorker Role = "worker"
	// RoleSpare is connected and has no subtasks until the next attempt.
	RoleSpare Role = "spare"
)

// Member is one instance of a cluster.
type Member struct {
	Instance string `json:"instance"`
	Address  string `json:"address"`
	Role     Role   `json:"role"`
	// Revision is a short digest of the instance's pipeline. Version is that of its binary.
	Revision string `json:"revision,omitempty"`
	Version  string `json:"version,omitempty"`
	// Since is when the member's current attempt began. For a spare, it is when the spare
	// connected.
	Since time.Time `json:"since,omitzero"`
	// Subtasks are the subtasks that the member runs in the present attempt. Partitions lists the
	// partitions that they read, by source, and KeyGroups is the number of key groups that they
	// own.
	Subtasks   []int              `json:"subtasks"`
	Partitions map[string][]int32 `json:"partitions,omitempty"`
	KeyGroups  int                `json:"key_groups"`
	// LeftOut is why a spare is excluded, with the remedy, or "".
	LeftOut string `json:"left_out,omitempty"`
	// Unable is true if the member is excluded because attempts with it fail, or because its
	// revision cannot run.
	Unable bool `json:"unable,omitempty"`
	// Unreachable names the brokers and destinations that the instance has not reached for
	// cluster.service_timeout. An excluded instance keeps them until they have answered steadily.
	Unreachable []string `json:"unreachable,omitempty"`
	// TakesOver is true for a spare whose revision has enough instances to take over the job.
	TakesOver bool `json:"takes_over,omitempty"`
	// Preload is absent unless the instance keeps the files of other instances' subtasks.
	Preload *Preload `json:"preload,omitempty"`
	// Stopping is true while the instance waits for the others to preload its state.
	Stopping bool `json:"stopping,omitempty"`
}

// Peers describes an instance's connections and readiness within its cluster.
type Peers struct {
	// Coordinates is true if this instance is the coordinator. Connected is then the number of
	// other instances that work for it.
	Coordinates bool `json:"coordinates"`
	Connected   int  `json:"connected"`
	// Refused counts connections to the port for peers that were refused, by reason.
	Refused map[string]int64 `json:"refused"`
	// Lacks is why this instance has not fully joined the job yet, or "".
	Lacks string `json:"lacks,omitempty"`
	// Check is absent while the job runs the revision of this instance.
	Check RevisionCheck `json:"revision_check,omitzero"`
	// Preload is absent unless this instance keeps the files of other instances' subtasks.
	Preload *Preload `json:"preload,omitempty"`
}

// RevisionCheck says whether the revision of an instance could take over the job.
type RevisionCheck struct {
	Result CheckResult `json:"result"`
	// Error is why the check failed, or why it has no result yet.
	Error string `json:"error,omitempty"`
}

// CheckResult is the outcome of a RevisionCheck.
type CheckResult string

// The outcomes. An instance is not ready while its check is pending or has failed.
const (
	CheckPending CheckResult = "pending"
	CheckPassed  CheckResult = "passed"
	CheckFailed  CheckResult = "failed"
	// CheckSuperseded is a failed check of an instance whose revision the job ran before a roll.
	CheckSuperseded CheckResult = "superseded"
)

// AddShare merges the status of another instance into s. The share of an instance is the part of
// the job that it runs.
func (s *Status) AddShare(of *Status) {
	s.Sources, s.Subtasks = append(s.Sources, of.Sources...), append(s.Subtasks, of.Subtasks...)
	s.Channels, s.States = append(s.Channels, of.Channels...), append(s.States, of.States...)
	s.Deliveries = append(s.Deliveries, of.Deliveries...)
	s.Views = append(s.Views, of.Views...)
	s.addWarnings(of)
	s.addRedactions(of.Redactions)
	s.addRecent(of)
	s.addDisks(of.Disks)
	s.addFailingStore(of)
	s.setRefusedLogins(of)
	for _, o := range of.Operators {
		s.AddOperator(o)
	}
	for _, l := range of.Loads {
		s.AddLoad(l)
	}
	for _, c := range of.Clocks {
		s.AddClock(c)
	}
	for _, n := range of.Notices {
		s.AddNotice(n)
	}
	for _, service := range of.Services {
		s.AddService(service)
	}
	for _, o := range of.Outputs {
		i := slices.IndexFunc(s.Outputs, func(have Output) bool { return have.Output == o.Output && have.Topic == o.Topic })
		if i < 0 {
			s.Outputs = append(s.Outputs, o)
			continue
		}
		s.Outputs[i].add(o)
	}
}

// ByClockHere shifts the times of a status just received from another machine to the local clock,
// to cancel clock skew.
func (s *Status) ByClockHere(now time.Time) {
	if s.Time.IsZero() {
		return
	}
	moments := []*time.Time{&s.AttemptStarted}
	if s.Checkpoints.Committed != nil {
		moments = append(moments, &s.Checkpoints.Committed.Time, &s.Checkpoints.Committed.IdleAt)
	}
	for i := range s.Checkpoints.InProgress {
		moments = append(moments, &s.Checkpoints.InProgress[i].Since)
	}
	for i := range s.Checkpoints.History {
		moments = append(moments, &s.Checkpoints.History[i].Time)
	}
	for i := range s.Transactions {
		moments = append(moments, &s.Transactions[i].Since)
	}
	for i := range s.Members {
		moments = append(moments, &s.Members[i].Since)
	}
	for _, t := range moments {
		if !t.IsZero() {
			*t = t.Add(now.Sub(s.Time))
		}
	}
	s.Time = now
}

// Within combines job, the coordinator's status of the whole job, with the fields of s that
// describe this process.
func (s *Status) Within(job *Status) Status {
	all := *job
	all.Sources = slices.Clone(job.Sources) // derive will write the Lag of each
	all.Identity, all.Started, all.Incidents, all.Store, all.Peers = s.Identity, s.Started, s.Incidents, s.Store, s.Peers
	all.Memory, all.Tracing, all.Credentials, all.SavepointVersion = s.Memory, s.Tracing, s.Credentials, s.SavepointVersion
	all.RepairVersion = s.RepairVersion
	if all.Graph == nil { // a brief has neither Graph nor Loads
		all.Graph, all.Loads = s.Graph, s.Loads
	}
	all.Views = withOwnViews(job.Views, s)
	all.addWarnings(s)
	all.addRedactions(s.Redactions)
	all.addDisks(s.Disks)
	all.addFailingStore(job)
	all.setRefusedLogins(s)
	if s.State != Running {
		all.State, all.Reason = s.State, s.Reason
	}
	return all
}

// Checkpoints are the checkpoints of a job.
type Checkpoints struct {
	// Committed is the last one whose transaction is committed, of this attempt or the one
	// restored; nil where there is none.
	Committed *Committed `json:"committed,omitempty"`
	// InProgress are those between trigger and commit, oldest first.
	InProgress []InProgress `json:"in_progress"`
	// Error is the last failure of a request that the coordinator has repeated since the last commit.
	Error string `json:"error,omitempty"`
	// History has the latest checkpoints that the coordinator's process has committed, oldest first.
	History []PastCheckpoint `json:"history,omitempty"`
	// MaxInFlight is the number in progress at which the next barrier waits for a commit.
	MaxInFlight int `json:"max_in_flight,omitempty"`
	// IntervalSeconds is the time between two triggers.
	IntervalSeconds float64 `json:"interval_seconds,omitempty"`
	// Unaligned counts the unaligned checkpoints since this process began to coordinate.
	// InFlightBytes is the size of the in-flight records in the last complete checkpoint.
	Unaligned     int64 `json:"unaligned"`
	InFlightBytes int64 `json:"in_flight_bytes"`
}

// Store is the status of the checkpoint store.
type Store struct {
	Path string `json:"path"`
	// Retries counts writes that failed and were tried again.
	Retries int64 `json:"retries"`
	// FailingSince is when the oldest failing write was first tried, and Error is its last error.
	// Both are absent while writes succeed.
	FailingSince time.Time `json:"failing_since,omitzero"`
	Error        string    `json:"error,omitempty"`
	// InStateDir is true if that write fails in state.dir, before it reaches the store.
	InStateDir bool `json:"in_state_dir,omitempty"`
	// CleanupFailingSince is when the removal of old files began to fail, and CleanupError is its last
	// error. Only the coordinator removes files; all instances show its warning.
	CleanupFailingSince time.Time `json:"cleanup_failing_since,omitzero"`
	CleanupError        string    `json:"cleanup_error,omitempty"`
	// LiveBytes is the size of the files of a store in Kafka, before compression. WrittenBytes is what
	// this instance has written to that store since its start, after compression.
	LiveBytes    int64 `json:"live_bytes,omitempty"`
	WrittenBytes int64 `json:"written_bytes,omitempty"`
}

// Memory is the memory use of an instance.
type Memory struct {
	// Bytes is what the runtime holds; LimitBytes the bound of the process, 0 where there is none.
	Bytes      int64 `json:"bytes"`
	LimitBytes int64 `json:"limit_bytes,omitempty"`
}

// Committed is a checkpoint whose results are visible.
type Committed struct {
	ID   int64     `json:"id"`
	Time time.Time `json:"time"`
	// Restored is true if the current attempt restored this checkpoint and has not committed one
	// yet.
	Restored bool `json:"restored,omitempty"`
	// IdleAt is the last moment at which the job was known to be alive with nothing newer to commit.
	// It is absent unless the job skips checkpoints for lack of input.
	IdleAt time.Time `json:"idle_at,omitzero"`
	// AgeSeconds is the time since CurrentAt.
	AgeSeconds float64 `json:"age_seconds"`
	// Manifest is the name of its manifest in the checkpoint store.
	Manifest string `json:"manifest"`
}

// CurrentAt returns the last moment at which the checkpoint held all results of the job.
func (c *Committed) CurrentAt() time.Time {
	if c.IdleAt.After(c.Time) {
		return c.IdleAt
	}
	return c.Time
}

// InProgress is a checkpoint that is triggered and not yet committed.
type InProgress struct {
	ID int64 `json:"id"`
	// Phase is what it waits for: barrier (subtasks to report), manifest, prepared (earlier
	// checkpoints) or commit. Since is when that began.
	Phase string    `json:"phase"`
	Since time.Time `json:"since"`
	// Acknowledged are the subtasks that have made their part of the checkpoint durable.
	Acknowledged []int `json:"acknowledged"`
	// Unaligned is true if the barrier was unaligned. InFlightBytes is the size of the in-flight
	// records stored so far.
	Unaligned     bool  `json:"unaligned,omitempty"`
	InFlightBytes int64 `json:"in_flight_bytes,omitempty"`
}

// Transaction is an open transaction of the job.
type Transaction struct {
	TransactionalID string `json:"transactional_id"`
	ProducerID      int64  `json:"producer_id"`
	Epoch           int16  `json:"epoch"`
	// Since is when the broker's timeout began to run.
	Since time.Time `json:"since"`
	// IdleSeconds is the part of its age in which the job skipped checkpoints for lack of input.
	IdleSeconds float64 `json:"idle_seconds,omitempty"`
}

// SourcePartition is one partition that is read.
type SourcePartition struct {
	Source    string `json:"source"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Position is the offset of the next record to be fetched.
	Position int64 `json:"position"`
	// HighWatermark is the end of the log as the broker said last, and 0 before it did.
	// In a bounded run it is the offset at which the partition ends.
	HighWatermark int64 `json:"high_watermark"`
	// Lag is how many offsets the position is behind the end of the log; 0 where the end is not known.
	Lag int64 `json:"lag"`
	// UnavailableSeconds is how long fetches have failed. HighWatermark and Lag are at least that old.
	UnavailableSeconds int64 `json:"unavailable_seconds,omitempty"`
	// FetchOverdue is true while the response to a fetch is late, although the fetch has not failed yet.
	FetchOverdue bool `json:"fetch_overdue,omitempty"`
	// Error is the last failure. Each instance reports it for its longest outage only.
	Error string `json:"error,omitempty"`
	// TransactionWaitSeconds is how long an open transaction has hidden the record at Position.
	TransactionWaitSeconds int64 `json:"transaction_wait_seconds,omitempty"`
	// UnservedSeconds is how long the broker has answered fetches without returning any record,
	// although it has a committed one at Position.
	UnservedSeconds int64 `json:"unserved_seconds,omitempty"`
	// Records and Bytes count what was handed to the operators.
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes"`
}

// Output is one topic that is written.
type Output struct {
	// Output is the name of the sink in the pipeline file.
	Output string `json:"output"`
	Topic  string `json:"topic"`
	// Records and Bytes count what the brokers have acknowledged; not all of it need be committed yet.
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes"`
	// FailingSeconds is how long writes to a partition of the topic have failed, and Error is the last
	// failure. Both are absent while writes succeed.
	FailingSeconds int64  `json:"failing_seconds,omitempty"`
	Error          string `json:"error,omitempty"`
}

// Subtask is one of the goroutines that process records.
type Subtask struct {
	Subtask    int   `json:"subtask"`
	RecordsIn  int64 `json:"records_in"`
	RecordsOut int64 `json:"records_out"`
	// Dropped and DeadLetters are records that an operator could not process, by what became of them.
	Dropped     int64 `json:"dropped"`
	DeadLetters int64 `json:"dead_letters"`
	// Waiting counts the records that are fetched, and therefore no part of any lag, but not processed:
	// those in Prefetch (as offsets), in channels, in replay queues, and those that a service has not
	// answered.
	Waiting int64 `json:"waiting"`
	// Busy is the share of the last seconds in which the subtask worked, from 0 to 1.
	Busy float64 `json:"busy,omitempty"`
	// Prefetch holds what was fetched and not processed, Produce what was processed and not acknowledged.
	Prefetch Buffer `json:"prefetch"`
	Produce  Buffer `json:"produce"`
}

// Waiting returns the sum of Subtask.Waiting.
func (s *Status) Waiting() (records int64) {
	for i := range s.Subtasks {
		records += s.Subtasks[i].Waiting
	}
	return records
}

// Buffer is a bounded buffer. It may exceed its limit by one batch.
type Buffer struct {
	Bytes      int64 `json:"bytes"`
	LimitBytes int64 `json:"limit_bytes"`
	// Full is true if the buffer applies backpressure.
	Full bool `json:"full"`
}

// Channel is the buffer between two subtasks on one edge of the plan.
type Channel struct {
	Edge string `json:"edge"`
	From int    `json:"from"`
	To   int    `json:"to"`
	Buffer
	// Sum is set if the entry adds up several channels; see CondenseChannels. From and To are -1 then.
	Sum *ChannelSum `json:"sum,omitempty"`
}

// OperatorState is the keyed state of an operator in one subtask.
type OperatorState struct {
	Operator string `json:"operator"`
	Subtask  int    `json:"subtask"`
	// Entries and Bytes are what memory holds.
	Entries int64 `json:"entries"`
	Bytes   int64 `json:"bytes"`
	// LimitBytes is the memory beyond which state goes to disk.
	LimitBytes int64 `json:"limit_bytes"`
	// A checkpoint freezes the changes since the previous one, and then stores them in the
	// background. DirtyBytes is the size of the changes that the last checkpoint froze, and
	// FrozenBytes is the size of the frozen changes that are not yet durable.
	DirtyBytes  int64 `json:"dirty_bytes"`
	FrozenBytes int64 `json:"frozen_bytes"`
	// Hits and Misses count accesses to keys that were in memory and to others, as of the last checkpoint.
	Hits   int64 `json:"hits"`
	Misses int64 `json:"misses"`
	// ReloadShare is the share of recent accesses that went to disk because the cache is too small.
	ReloadShare float64 `json:"reload_share,omitempty"`
	// ChangedBytes is the total size of the changes that checkpoints have frozen since the state
	// was opened. UploadedBytes is how much was written to the checkpoint store for this state.
	ChangedBytes  int64 `json:"changed_bytes"`
	UploadedBytes int64 `json:"uploaded_bytes"`
	// StoredBytes is the size of the state in its latest checkpoint.
	StoredBytes int64 `json:"stored_bytes"`
	// GrowthBytes is the change of StoredBytes in the last GrowthSeconds, which are at most an hour.
	GrowthBytes   int64   `json:"growth_bytes"`
	GrowthSeconds float64 `json:"growth_seconds"`
}

// derive computes the derived fields as of now.
func (s *Status) derive(now time.Time) {
	s.SchemaVersion, s.Time = SchemaVersion, now
	if c := s.Checkpoints.Committed; c != nil {
		aged := *c
		aged.AgeSeconds = max(0, now.Sub(c.CurrentAt()).Seconds())
		s.Checkpoints.Committed = &aged
	}
	for i := range s.Sources {
		p := &s.Sources[i]
		p.Lag = max(0, p.HighWatermark-p.Position)
	}
	s.deriveTime()
	s.Notices = s.ExplainedNotices(false)
	spreadBackpressure(s)
	s.Diagnosis = diagnose(s)
	s.Verdict = judge(s)
	s.replaceNulls()
}

// Complete adds the time and all derived fields, such as the diagnosis, to the status of a job.
func Complete(s Status) Status {
	s.derive(time.Now())
	return s
}

// OneIf returns 1 for true and 0 for false.
func OneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
