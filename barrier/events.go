package barrier

import "github.com/weirstream/weir/record"

// This file has the inputs (events) and the outputs (actions) of a Coordinator. Those of a Recovery
// are in recovery.go.

// Event is an input that the driver passes to a Coordinator.
type Event interface{ event() }

// Begin starts the attempt. Recovery is over: every transactional id is fenced and nothing of an older attempt is open.
type Begin struct{}

// IntervalElapsed asks for the next checkpoint.
type IntervalElapsed struct{}

// TransactionOpened is the response to OpenTransaction. Writers may use Identity, which no earlier
// transaction had. The driver must send the slot's previous producer ID and epoch with its
// InitProducerId request. Kafka then refuses the request if a newer attempt has fenced this one,
// whereas an unconditional request would fence the newer attempt.
type TransactionOpened struct {
	Slot     int
	Identity record.Identity
}

// Acknowledged says that a subtask is done with a checkpoint: its state is durable and everything that it wrote before
// the barrier is acknowledged by Kafka, with nothing in flight. It may arrive late or twice, and from an older attempt.
type Acknowledged struct {
	Attempt    record.Attempt
	Checkpoint record.CheckpointID
	Subtask    int
}

// Prepared answers Prepare: the manifest is durable.
type Prepared struct{ Checkpoint record.CheckpointID }

// Committed answers Commit: EndTxn(commit) returned success.
type Committed struct{ Checkpoint record.CheckpointID }

// CommitUnknown is the response to Commit if Kafka's responses leave the transaction in doubt.
type CommitUnknown struct {
	Checkpoint record.CheckpointID
	Cause      error
}

// SlotReleased answers ReleaseSlot and AbortSlot: the last transaction of the slot is over, with its markers written in
// every partition.
type SlotReleased struct{ Slot int }

// Expiring reports that the transaction of a checkpoint is close to its timeout.
type Expiring struct{ Checkpoint record.CheckpointID }

// Failed ends the attempt because a subtask, a writer or an action has failed permanently.
type Failed struct{ Cause error }

// Stop asks for a last checkpoint, after which nothing stays open.
type Stop struct{}

func (Begin) event()             {}
func (IntervalElapsed) event()   {}
func (TransactionOpened) event() {}
func (Acknowledged) event()      {}
func (Prepared) event()          {}
func (Committed) event()         {}
func (CommitUnknown) event()     {}
func (SlotReleased) event()      {}
func (Expiring) event()          {}
func (Failed) event()            {}
func (Stop) event()              {}

// Action is a request from a Coordinator to its driver. The actions of one Step must start in
// order, and may finish in any order.
type Action interface{ action() }

// OpenTransaction asks for a fresh identity of the slot's transactional id, with all partitions added to it.
type OpenTransaction struct{ Slot int }

// Start lets the sources begin. Results go to Identity, which is zero where the job has no transactions.
type Start struct{ Identity record.Identity }

// Trigger sends a barrier to every source subtask.
type Trigger struct{ Barrier record.Barrier }

// Prepare asks the driver to make the manifest of a checkpoint durable. The results of the
// checkpoint are in the transaction Identity, to which the driver may also add the consumer group's
// offsets in this step.
type Prepare struct {
	Checkpoint record.CheckpointID
	Identity   record.Identity
}

// Commit asks the driver to write the witness (the commit record) into the transaction, and then to
// send EndTxn(commit).
type Commit struct{ Permit Permit }

// NotifyCommitted announces a committed checkpoint to the subtasks and to checkpoint retention.
type NotifyCommitted struct{ Checkpoint record.CheckpointID }

// ReleaseSlot asks the driver to verify that the markers of the committed transaction Identity are in
// all its partitions. Only then is the slot used for another transaction.
type ReleaseSlot struct {
	Slot     int
	Identity record.Identity
}

// AbortSlot asks for the transaction Identity, which nothing was written to, to be aborted.
type AbortSlot struct {
	Slot     int
	Identity record.Identity
}

// EndAttempt is the last action of an attempt that did not drain: everything stops, and recovery decides.
type EndAttempt struct{ Cause error }

// Finished is the last action of an attempt that drained: all is committed and no transaction is open.
type Finished struct{}

func (OpenTransaction) action() {}
func (Start) action()           {}
func (Trigger) action()         {}
func (Prepare) action()         {}
func (Commit) action()          {}
func (NotifyCommitted) action() {}
func (ReleaseSlot) action()     {}
func (AbortSlot) action()       {}
func (EndAttempt) action()      {}
func (Finished) action()        {}
