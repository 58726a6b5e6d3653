package record

import "fmt"

// CheckpointID numbers the checkpoints of a job. It starts at 1 and only increases. 0 is the empty
// initial state.
type CheckpointID int64

// Attempt numbers the runs of a job between restores. Messages of another attempt are refused.
type Attempt int64

// Barrier separates the records of checkpoint Checkpoint from those after it.
type Barrier struct {
	Checkpoint CheckpointID
	Attempt    Attempt
	// Next is the transaction that the sinks write to after the barrier. It is zero in a final barrier.
	Next Identity
	// Final ends the stream: no record follows.
	Final bool
	// Settle asks for a settled checkpoint, which has all results of the records before its barrier.
	// It is set only in the barrier with which the coordinator triggers a checkpoint, while results
	// wait for such a checkpoint. The sources then pause until they are resumed, and the barrier
	// waits for unfinished work, which an ordinary barrier may overtake.
	Settle bool `json:",omitempty"`
	// Unsettled is true if records before the barrier may still have results that follow it. It is
	// set only in a barrier that travels through a channel between subtasks.
	Unsettled bool `json:"-"`
	// Waiting has the bit i%8 of its byte i/8 set if a part of a change for output i waits in the state
	// of a step. Raised is the greatest due time that a step has given a record whose own time had
	// passed, or 0. It is EndOfTime if an unaligned barrier has left before it could learn that time.
	// Like Unsettled, they are set only in a channel.
	Waiting string `json:"-"`
	Raised  int64  `json:"-"`
}

// Identity identifies a transaction, and all its writers share it. (ProducerID, Epoch) is an opaque
// pair, because the producer ID changes when the epochs run out. Order identities by their
// checkpoints, never by their epochs.
type Identity struct {
	TransactionalID string `json:"transactional_id"`
	ProducerID      int64  `json:"producer_id"`
	Epoch           int16  `json:"epoch"`
}

// IsZero reports whether i names no transaction.
func (i Identity) IsZero() bool { return i == Identity{} }

// String names the transactional id, the producer id and the epoch, for errors and logs.
func (i Identity) String() string {
	return fmt.Sprintf("%s (producer %d, epoch %d)", i.TransactionalID, i.ProducerID, i.Epoch)
}
