package worker

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/task"
)

// A bounded run reads its input up to fixed offsets, and so does a repair. When an instance has
// read its share, it asks for a checkpoint. Once all input is read, the coordinator calls Flush,
// and the instance waits until its destinations have the last results.

// boundPoll is the time between two checks for the end of the input, or for a call of Flush.
const boundPoll = 50 * time.Millisecond

// flushes tracks the calls of Flush by their checkpoint IDs. requested is that of the last call, and
// done that of the last call whose results have reached the destinations.
type flushes struct{ requested, done atomic.Int64 }

// Flush implements Worker. It stops the wall clock of the operators (Seal), so that periodic timers
// cannot keep the job from ending. runBounded then waits for the destinations.
func (dep *Deployment) Flush(n record.CheckpointID) {
	for _, i := range dep.local {
		dep.subtasks[i].Seal()
	}
	dep.flush.requested.Store(int64(n))
}

// runBounded requests a checkpoint once this instance has read its input, and then carries out the
// calls of Flush until ctx ends. It returns nil at once in a job whose input does not end.
func (dep *Deployment) runBounded(ctx context.Context) (err error) {
	for exhausted := false; (dep.env.Settings.Until != "" || dep.cut() != nil) && err == nil; {
		switch n := dep.flush.requested.Load(); {
		// This instance has just read the last of its input.
		case !exhausted && dep.consumer.Exhausted():
			exhausted = true
			err = dep.report(ctx, control.Report{Report: CheckpointRequest(dep.deploy.Attempt)})
		// The coordinator has called Flush. It learns that the wait is over from the acknowledgements
		// of later checkpoints, to which Deployment.acknowledge adds flush.done.
		case n > dep.flush.done.Load():
			if err = dep.deliveries.AwaitDurable(ctx, dep.env.Kafka); err == nil {
				dep.flush.done.Store(n)
			}
		default:
			err = sleep.For(ctx, boundPoll)
		}
	}
	return err
}

// CheckpointRequest returns a report that asks for a checkpoint, whichever barriers are under way.
// The field Checkpoint normally has the last barrier that the sender has seen, and the coordinator
// ignores the request if it has already triggered a later one. The greatest possible number prevents
// that.
func CheckpointRequest(n record.Attempt) task.Report {
	return task.Report{Urgent: true, Attempt: n, Checkpoint: math.MaxInt64}
}
