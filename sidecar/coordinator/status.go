package coordinator

import (
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// Status is a snapshot of the coordinator's state.
type Status struct {
	// Last is the last checkpoint committed in this attempt; its Checkpoint is 0 before the first.
	Last Committed
	// Open are the checkpoints between trigger and commit, oldest first.
	Open []Open
	// Transactions lists the open transactions, oldest first.
	Transactions []Transaction
	// IdleAt is the last moment after the last commit at which the job was known to be alive with
	// nothing to commit. It is zero if there was none.
	IdleAt time.Time
}

// Committed is a checkpoint whose transaction is committed.
type Committed struct {
	Checkpoint record.CheckpointID
	At         time.Time
	Manifest   record.Blob
}

// Open is a checkpoint in progress.
type Open struct {
	Checkpoint record.CheckpointID
	// Phase is barrier, manifest, prepared or commit. Since is when that phase began.
	Phase string
	Since time.Time
	// Acknowledged are the subtasks that have reported.
	Acknowledged []int
	// Unaligned is true if the barrier was unaligned in any subtask. InFlight is the size in bytes
	// of the in-flight records stored so far.
	Unaligned bool
	InFlight  int64
}

// Transaction is an open transaction.
type Transaction struct {
	Identity record.Identity
	Since    time.Time
	// Idle is how much of the time after Since the job spent skipping checkpoints, because it had
	// nothing to commit. The transaction stays open meanwhile.
	Idle time.Duration
}

// Status returns the latest status. Any goroutine may call it.
func (c *Coordinator) Status() Status { return *c.status.Load() }

func (c *Coordinator) publish() {
	s := &Status{Last: c.last}
	if c.idle.confirmed.After(c.last.At) {
		s.IdleAt = c.idle.confirmed
	}
	for _, n := range slices.Sorted(maps.Keys(c.open)) {
		p := c.open[n]
		s.Open = append(s.Open, Open{n, p.phase, p.since, append([]int{}, p.acked...), p.Unaligned, p.InFlightBytes()})
	}
	for _, o := range c.opened {
		s.Transactions = append(s.Transactions, Transaction{o.identity, o.at, o.idle})
	}
	c.status.Store(s)
}
