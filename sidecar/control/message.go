package control

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/internal/formats/allowance"
	"github.com/weirstream/weir/internal/formats/inherited"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/internal/report/totals"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// Message is one control message. Exactly one field is set, or none in a heartbeat.
//
// Instances of different releases meet during a roll. A new kind of message needs a level in package
// peer, and goes only to an instance that has announced that level.
type Message struct {
	// The coordinator sends Deploy, Begin, Resume, Trigger, Committed, End and View.
	Deploy    *Deploy    `json:"deploy,omitempty"`
	Begin     *Begin     `json:"begin,omitempty"`
	Resume    *Resume    `json:"resume,omitempty"`
	Trigger   *Trigger   `json:"trigger,omitempty"`
	Committed *Committed `json:"committed,omitempty"`
	End       *End       `json:"end,omitempty"`
	// Flush occurs only in a bounded run.
	Flush *Flush `json:"flush,omitempty"`
	// Cuts goes only to the workers of an attempt, which all have the coordinator's plan version.
	Cuts *Cuts `json:"cuts,omitempty"`
	// The worker sends Ready, Report, Failed, Leave, Ended and Services.
	Ready    *Ready    `json:"ready,omitempty"`
	Report   *Report   `json:"report,omitempty"`
	Failed   *Failed   `json:"failed,omitempty"`
	Leave    *Leave    `json:"leave,omitempty"`
	Ended    *Ended    `json:"ended,omitempty"`
	Services *Services `json:"services,omitempty"`
	// The coordinator sends Preload and the worker Preloaded.
	Preload   *Preload   `json:"preload,omitempty"`
	Preloaded *Preloaded `json:"preloaded,omitempty"`
	// The coordinator sends Idleness after a final checkpoint.
	Idleness *Idleness `json:"idleness,omitempty"`
	// View is a status as JSON, which is opaque to this package. A worker sends its own status, and
	// the coordinator that of the job.
	View json.RawMessage `json:"view,omitempty"`
	// State is a part of a large Deploy. Only a Conn sends and receives it.
	State *record.StateHandle `json:"state,omitempty"`
}

// Deploy holds what a worker needs to run its subtasks of an attempt. It ends the worker's previous
// attempt.
type Deploy struct {
	Attempt record.Attempt `json:"attempt"`
	// Run names the attempt in the checkpoint store.
	Run string `json:"run"`
	// Kafka is the id of the Kafka cluster, "" where it has none.
	Kafka string `json:"kafka,omitempty"`
	// KafkaClusters has the IDs of the other clusters that sources read, by their names.
	KafkaClusters map[string]string `json:"kafka_clusters,omitempty"`
	// Widths has, for each output topic that has grown, the number of partitions that the job goes
	// on writing, so that no key moves to another partition.
	Widths topology.Partitions `json:"widths,omitempty"`
	// The worker builds the plan from Partitions, Subtasks and Groups, the number of key groups.
	// Plan is the digest of the coordinator's plan, which the worker's must match.
	Partitions topology.Partitions `json:"partitions"`
	Subtasks   int                 `json:"subtasks"`
	Groups     int                 `json:"groups"`
	Plan       string              `json:"plan"`
	// CanonicalKeys names the operators whose state has key form 1; see topology.Plan.CanonicalKeys.
	CanonicalKeys []string `json:"canonical_keys,omitempty"`
	// Features has the ways to store state that were chosen for this attempt; see
	// topology.StateFeature.
	Features map[topology.StateFeature][]string `json:"features,omitempty"`
	// FormerOutputs has the topics that an edit has removed while records were still waiting for
	// them; see topology.Plan.SetFormerOutputs. The digest in Plan covers it.
	FormerOutputs topology.Partitions `json:"former_outputs,omitempty"`
	// StartingWatermarks has, by name, the watermarks at which added sources start. If the map is
	// nil, they all start at the highest watermark of the restored checkpoint. An empty map does
	// not mean that, so it must not be omitted from the JSON.
	StartingWatermarks map[string]int64 `json:"starting_watermarks,omitzero"`
	// Idleness tells how long each partition had been quiet at the restored checkpoint.
	Idleness []task.Idleness `json:"idleness,omitempty"`
	// Cutoffs tells where the input of each operator with windows is incomplete.
	Cutoffs cutoff.ByOperator `json:"cutoffs,omitempty"`
	// Backfill describes the stored rows that go to new or changed readers. The digest in Plan
	// covers it, so a worker that ignores it refuses to run.
	Backfill *topology.Backfill `json:"backfill,omitempty"`
	// Edit is the ID with which --accept-loss lets a source have another name or topic.
	Edit string `json:"edit,omitempty"`
	// Checkpoint is the checkpoint to restore, or 0. Manifest is the location of its manifest.
	// Positions and States are its content.
	Checkpoint record.CheckpointID  `json:"checkpoint"`
	Manifest   string               `json:"manifest"`
	Positions  []record.Position    `json:"positions"`
	States     []record.StateHandle `json:"states"`
	// Marks has a mark for each position that continues from stored state.
	Marks readmark.List `json:"read_marks,omitempty"`
	// Savepoint is the savepoint that the job was restored from, as named to the coordinator, or
	// "". Restoring is true if no checkpoint has been committed since that restore.
	Savepoint string `json:"savepoint,omitempty"`
	Restoring bool   `json:"restoring,omitempty"`
	// Inherited is true if the outputs may have rows that the job's state does not know of: an
	// upsert topic had records before the job first wrote it, or an edit has dropped state. See
	// topology.Plan.OutputsInherited.
	Inherited bool `json:"inherited,omitempty"`
	// InheritedBy names those topics. If it is nil, Inherited and Savepoint each count for all
	// topics.
	InheritedBy *inherited.Marks `json:"inherited_by,omitempty"`
	// Merges allows the worker to merge several changes of a row into one; see
	// topology.Plan.Unmerged. After a Fault with Merged, the coordinator repeats the attempt with
	// Merges false.
	Merges bool `json:"merges,omitempty"`
	// Seeks are the --seek requests that the job has applied. The worker leaves out the records
	// that they skip.
	Seeks []checkpoint.Seek `json:"seeks,omitempty"`
	// InFlight locates the in-flight records of the checkpoint.
	InFlight []record.InFlight `json:"in_flight,omitempty"`
	// Cursors has the next offset to deliver, for each partition of each sink that delivers its
	// records to a service or a destination.
	Cursors []record.Position `json:"cursors,omitempty"`
	// TableFiles locates the stored copy of the file, for each source that reads its table from a
	// file.
	TableFiles []checkpoint.TableFile `json:"table_files,omitempty"`
	// Alignment is the coordinator's setting. Subtasks with different settings could deadlock.
	Alignment task.Alignment `json:"alignment"`
	// ReportIdle asks the subtasks to report when they are idle. While all are idle, the
	// coordinator can skip checkpoints.
	ReportIdle bool `json:"report_idle,omitempty"`
	// TailBytes is the size up to which a state store sends its changes to the coordinator instead
	// of uploading them. The coordinator stores them together, in its journal. A coordinator
	// without a journal leaves it 0.
	TailBytes int `json:"tail_bytes,omitempty"`
	// Ends has the end offsets of a bounded run, by the names of the plan's sources.
	Ends map[string][]int64 `json:"ends,omitempty"`
	// Repair is the rollback or rebuild that is under way, or nil. Ends then has the offsets at
	// which its replay stops, and Producers the job's producer IDs.
	Repair    *checkpoint.Repair `json:"repair,omitempty"`
	Producers []int64            `json:"producers,omitempty"`
	// The job reads the input between ReplayStarts and ReplayEnds for the second time.
	ReplayStarts []record.Position `json:"replay_starts,omitempty"`
	ReplayEnds   []record.Position `json:"replay_ends,omitempty"`
	// Late lets that replay count late records. It has a position for each of ReplayEnds.
	Late allowance.Allowance `json:"late,omitzero"`
	// MatchedJoins names the steps of the joins that have had a match in an earlier attempt.
	MatchedJoins []string `json:"matched_joins,omitempty"`
	// Members are the instances that take part.
	Members []Member `json:"members"`
}

// Member is an instance that takes part in an attempt.
type Member struct {
	ID string `json:"id"`
	// Address is where other workers reach it; empty in a job of one instance.
	Address string `json:"address"`
	// Subtasks are those that it runs.
	Subtasks []int `json:"subtasks"`
}

// Begin lets the subtasks of a deployed attempt work, writing to its first transaction.
type Begin struct {
	Attempt  record.Attempt  `json:"attempt"`
	Identity record.Identity `json:"identity"`
}

// Resume lets the subtasks read their sources, after all have processed their restored in-flight
// records.
type Resume struct {
	Attempt record.Attempt `json:"attempt"`
}

// Trigger injects a barrier at the sources; it carries its attempt.
type Trigger struct {
	Barrier record.Barrier `json:"barrier"`
}

// Committed announces a committed checkpoint. The files of earlier checkpoints may soon be deleted.
type Committed struct {
	Attempt    record.Attempt      `json:"attempt"`
	Checkpoint record.CheckpointID `json:"checkpoint"`
	// Manifest is set if the message is only an announcement to all instances, which lets them
	// serve views and queries of the state from this checkpoint. Attempt is then 0, so the subtasks
	// do not get the message.
	Manifest string `json:"manifest,omitempty"`
}

// Cuts tells where the transactions of database tables may end, as of a committed checkpoint.
type Cuts struct {
	Attempt    record.Attempt      `json:"attempt"`
	Checkpoint record.CheckpointID `json:"checkpoint"`
	Topics     []checkpoint.Cuts   `json:"topics"`
}

// Flush says that a bounded run has read its input, so the worker stops its wall-clock timers.
// Checkpoint is 0 while results are still due, and otherwise the checkpoint with the last results.
// The worker makes those durable in the destinations, and then sets Report.Flushed.
type Flush struct {
	Attempt    record.Attempt      `json:"attempt"`
	Checkpoint record.CheckpointID `json:"checkpoint"`
}

// End ends an attempt.
type End struct {
	Attempt record.Attempt `json:"attempt"`
	// Job, if set, is the error that ends the whole job, including the worker's process.
	Job *Fault `json:"job,omitempty"`
	// Leave marks the response to a Leave message: the worker has no subtasks any more.
	Leave bool `json:"leave,omitempty"`
	// Drained is true if the final checkpoint of the attempt is committed. A worker that stays
	// replies with Ended.
	Drained bool `json:"drained,omitempty"`
}

// Idleness tells how long the partitions of all subtasks had been quiet at the checkpoint whose
// manifest is Manifest.
type Idleness struct {
	Manifest   string          `json:"manifest"`
	Partitions []task.Idleness `json:"partitions,omitempty"`
}

// Ended confirms an End with Drained.
type Ended struct{}

// Services lists the services that a worker cannot reach. The worker sends it first on each
// connection, and again after each change.
type Services struct {
	Outages []Outage `json:"outages,omitempty"`
	// Probes has more than Outages: it includes the probes that have succeeded, and those of
	// brokers and destinations.
	Probes []Probe `json:"probes,omitempty"`
}

// Outage is a service that an instance cannot reach.
type Outage struct {
	// Name is that of the operator that calls the service, or SINK.deliver for a sink that delivers
	// to it. Call is true if barriers wait for the service's replies, so that an outage holds up
	// checkpoints.
	Name string `json:"name"`
	Call bool   `json:"call,omitempty"`
	// Error is that of the last probe.
	Error string `json:"error"`
	// Lasting is true once the outage is older than the instance's cluster.service_timeout.
	Lasting bool `json:"lasting,omitempty"`
}

// Ready reports that a worker has restored its subtasks and connected to the other workers.
type Ready struct {
	Attempt record.Attempt `json:"attempt"`
}

// Report is a subtask's message to the coordinator, usually the acknowledgement of a checkpoint. It
// includes the attempt.
type Report struct {
	task.Report
	// Identity is the transaction of the checkpoint. Written has the subtask's last offset in each
	// output partition of that transaction.
	Identity record.Identity
	Written  []txsink.LastOffset
	// Cursors has the next offset to deliver for each sink partition of the subtask; see
	// Deploy.Cursors.
	Cursors []record.Position `json:",omitempty"`
	// Flushed is the checkpoint of the last Flush that the instance has carried out, or 0.
	Flushed record.CheckpointID `json:",omitempty"`
	// Tallies has the progress of a repair in the subtask's partitions, by topic.
	Tallies map[string]checkpoint.Tally `json:",omitempty"`
	// Lateness counts the subtask's records since its previous acknowledgement.
	Lateness checkpoint.Lateness `json:",omitzero"`
	// A redriven record is a dead letter that was sent to the input again, and a replay leaves such
	// records out. Redriven is true if it has left out one whose original is in another topic.
	Redriven bool `json:",omitempty"`
	// Losses has the skipped gaps and the new snapshots of this attempt, without their IDs and times.
	// Totals counts what the subtask has dropped or set aside in it. Rates covers the records since
	// its previous acknowledgement.
	Losses []damage.Entry      `json:",omitempty"`
	Totals totals.List         `json:",omitempty"`
	Rates  []rates.Observation `json:",omitempty"`
	// Marks are those of the subtask's positions.
	Marks readmark.List `json:",omitempty"`
	// Late has the records that have come too late since the subtask's previous acknowledgement.
	Late []LateRecords `json:",omitempty"`
}

// LateRecords is a notice.Missed, with the names of its source and its cause. Source is empty if
// there is no single one.
type LateRecords struct {
	Step, Source, Cause     string
	Count, Earliest, Behind int64
}

// Failed reports that a worker's part of an attempt has failed.
type Failed struct {
	Attempt record.Attempt `json:"attempt"`
	Fault   Fault          `json:"fault"`
}

// Leave asks to remove the worker from the job. The coordinator takes a final checkpoint and
// continues without that worker.
type Leave struct{}

// Fault is an error of another instance.
type Fault struct {
	// Instance is where the error occurred, and Text is its message.
	Instance string `json:"instance"`
	Text     string `json:"text"`
	// Redacted is Text without the contents of records.
	Redacted string `json:"redacted,omitempty"`
	// Cause is the category of the error.
	Cause string `json:"cause"`
	// Decides is true if the error needs an administrator. Loss is the value of --accept-loss that
	// overrides it, if any.
	Decides bool   `json:"decides,omitempty"`
	Loss    string `json:"loss,omitempty"`
	// Option is an option of weir run, other than --accept-loss, that overrides the error.
	Option string `json:"option,omitempty"`
	// Fenced says that another process may have taken the transactions over.
	Fenced bool `json:"fenced,omitempty"`
	// Unlinked is the unreachable instance if the error is a failed link.
	Unlinked string `json:"unlinked,omitempty"`
	// Record is zero unless one input record has caused the error.
	Record FailedRecord `json:"record,omitzero"`
	// Merged is true if the failing row may stand for several changes, so that the error names no
	// input record; see Deploy.Merges.
	Merged bool `json:"merged,omitempty"`
}

// FailedRecord is the position of an input record that cannot be processed.
type FailedRecord struct {
	Source    string `json:"source"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// Concerns reports whether a participant of attempt n should handle m. n is 0 outside any attempt.
// The message must belong to attempt n, begin an attempt, or belong to none. Both sides ignore
// messages of other attempts.
func (m Message) Concerns(n record.Attempt) bool {
	of, about := m.about()
	return !about || n > 0 && of == n
}

// about returns the attempt to which the message belongs, and reports whether it belongs to one. An
// End that ends the whole job or answers a Leave belongs to none, so it applies in any attempt.
func (m Message) about() (record.Attempt, bool) {
	switch {
	case m.Begin != nil:
		return m.Begin.Attempt, true
	case m.Resume != nil:
		return m.Resume.Attempt, true
	case m.Trigger != nil:
		return m.Trigger.Barrier.Attempt, true
	case m.Committed != nil:
		return m.Committed.Attempt, true
	case m.Cuts != nil:
		return m.Cuts.Attempt, true
	case m.Flush != nil:
		return m.Flush.Attempt, true
	case m.End != nil:
		return m.End.Attempt, m.End.Job == nil && !m.End.Leave
	case m.Ready != nil:
		return m.Ready.Attempt, true
	case m.Report != nil:
		return m.Report.Attempt, true
	case m.Failed != nil:
		return m.Failed.Attempt, true
	}
	return 0, false
}

// decode reads one message. An unknown kind of message is an error, because a peer sends only the
// kinds that this instance's level includes. Unknown fields within a message are ignored.
func decode(text []byte) (Message, error) {
	var parts map[string]json.RawMessage
	if err := json.Unmarshal(text, &parts); err != nil {
		return Message{}, fmt.Errorf("%w: %w", ErrMessage, err)
	}
	if len(parts) > 1 {
		return Message{}, fmt.Errorf("%w with several parts", ErrMessage)
	}
	for name := range parts {
		if !known(name) {
			return Message{}, fmt.Errorf("%w of unknown kind %.40q", ErrMessage, name)
		}
	}
	if view, found := parts["view"]; found { // it is large, and needs no second pass
		return Message{View: view}, nil
	}
	var m Message
	if err := json.Unmarshal(text, &m); err != nil {
		return Message{}, fmt.Errorf("%w: %w", ErrMessage, err)
	}
	return m, nil
}

func known(part string) bool {
	switch part {
	case "deploy", "begin", "resume", "trigger", "committed", "end", "ready", "report", "failed", "leave", "ended",
		"services", "view", "state", "flush", "cuts",
		"preload", "preloaded", "idleness":
		return true
	}
	return false
}
