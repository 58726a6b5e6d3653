package task

import "github.com/weirstream/weir/record"

// activity tracks whether a subtask reads records, so that the coordinator can skip checkpoints
// while the whole job is idle. The subtask's goroutine owns busy and asleep.
type activity struct {
	// busy is true if a record was read since the last barrier.
	busy bool
	// asleep is true from a barrier that found the subtask idle until the next record.
	asleep bool
	// awoke signals the first record after an idle period, so that the coordinator stops skipping
	// checkpoints. It carries the ID of the subtask's last barrier to reporter.run, which sends the
	// report.
	awoke chan record.CheckpointID
}

// barrier starts a new period and reports whether the period before it had no records.
func (a *activity) barrier() (idle bool) {
	a.asleep, a.busy = !a.busy, false
	return a.asleep
}

// read notes records that follow the barrier of checkpoint seen. The subtask calls it before it
// processes them, so that an operator that hangs cannot make the job look idle.
func (a *activity) read(seen record.CheckpointID) {
	a.busy = true
	if a.asleep {
		a.asleep = false
		replace(a.awoke, seen)
	}
}

// replace puts n into a channel of capacity one, in place of an older value that is still there.
// It never blocks, provided that the caller is the only sender.
func replace(ch chan record.CheckpointID, n record.CheckpointID) {
	select {
	case <-ch:
	default:
	}
	ch <- n
}
