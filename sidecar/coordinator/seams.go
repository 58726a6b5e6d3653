package coordinator

import (
	"context"
	"time"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/record"
)

// Complete is a checkpoint to which every subtask has contributed.
type Complete struct {
	Checkpoint record.CheckpointID
	Attempt    record.Attempt
	Identity   record.Identity
	Positions  []record.Position
	States     []record.StateHandle
	InFlight   []record.InFlight
	// Unaligned is true if the barrier was unaligned in any subtask, even if it overtook no record.
	Unaligned bool
}

// InFlightBytes returns the stored size of the checkpoint's in-flight records.
func (c *Complete) InFlightBytes() (n int64) {
	for _, h := range c.InFlight {
		n += h.Blob.Size
	}
	return n
}

// Transactions opens and ends the transactions of a job. A slot is one transactional id of its pool.
type Transactions interface {
	// Open begins the next transaction of a slot, and adds every output partition to it.
	Open(ctx context.Context, slot int) (record.Identity, error)
	// CommitOffsets adds the positions of a checkpoint to its open transaction as consumer group
	// offsets, for monitoring. Without transactions, id is zero.
	CommitOffsets(ctx context.Context, id record.Identity, positions []record.Position) error
	// Commit writes the commit record (witness) to the ledger, and commits the transaction. It returns
	// nil only if the commit is certain.
	Commit(ctx context.Context, p barrier.Permit, manifest record.Blob, c Complete) error
	// Release ensures that the slot's last transaction has all its markers, so that the slot can be
	// reused.
	Release(ctx context.Context, slot int, last record.Identity) error
	// Abort aborts an open transaction, and waits a few seconds at most for its markers.
	Abort(ctx context.Context, slot int, open record.Identity) error
}

// Checkpoints stores manifests.
type Checkpoints interface {
	// Prepare writes the manifest of c and returns when it is durable.
	Prepare(ctx context.Context, c Complete) (record.Blob, error)
	// Committed is called for each committed checkpoint, in order, so that older ones can be deleted.
	// It must not block for long.
	Committed(n record.CheckpointID, manifest record.Blob)
}

// Subtasks are all subtasks of the job.
type Subtasks interface {
	// Begin starts the subtasks. first is the transaction to which they write until the first barrier.
	Begin(first record.Identity)
	// Resume lets paused sources read again. It is called once all subtasks have processed their
	// restored in-flight records (see task.Options.Paused), and when a pause for a settled checkpoint
	// ends (see Coordinator.prepare).
	Resume()
	// Trigger sends a barrier to all subtasks.
	Trigger(b record.Barrier)
}

// Observer is told how checkpoints come along, for metrics.
type Observer interface {
	// Phase is called when a phase of a checkpoint ends: barrier (trigger until the last acknowledgement), manifest,
	// commit (witness and EndTxn) and total (trigger until committed).
	Phase(n record.CheckpointID, phase string, took time.Duration)
}

// Options are what an attempt's coordinator is built from.
type Options struct {
	Core barrier.CoordinatorOptions
	// Interval is the time between two triggers. The first one comes sooner.
	Interval time.Duration
	// TransactionTimeout is the broker's limit on an open transaction. It is 0 for a job without
	// transactions.
	TransactionTimeout time.Duration
	Transactions       Transactions
	Checkpoints        Checkpoints
	Subtasks           Subtasks
	Observer           Observer
	Idle               Idle
}
