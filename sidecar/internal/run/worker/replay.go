package worker

import (
	"sync"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
)

// This file has what a worker adds for replays, which read the input again: a filter for records
// that would count twice, and the counts of late records by which a replay is compared with the
// job.

// filterRedriven returns the test by which the consumer leaves out redriven records during a
// replay, or nil if there is no replay. A redriven record is a copy of a dead letter that weir dlq
// redrive has appended to the input. A replay would count both it and its original; see
// redriveFilter.
func (dep *Deployment) filterRedriven() func(*record.Record) bool {
	if len(dep.deploy.ReplayEnds) == 0 {
		return nil
	}
	dep.redriven = newRedriveFilter(dep.plan, dep.deploy.ReplayStarts, dep.deploy.ReplayEnds, dep.isSkipped)
	return dep.redriven.Omits
}

// reportedLateness has the counts that the subtasks have reported so far. Any goroutine may use it.
type reportedLateness struct {
	mu        sync.Mutex
	bySubtask map[int]checkpoint.Lateness
}

// next returns how many records a subtask has read since the previous call, and how many were late.
// Two queries over one input would each count the same late record, so only the step with the most
// late records counts.
func (l *reportedLateness) next(subtask int, stats *task.Stats) checkpoint.Lateness {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := checkpoint.Lateness{Read: stats.RecordsIn.Load()}
	for i := range stats.Steps {
		now.Late = max(now.Late, stats.Steps[i].Late.Load())
	}

	if l.bySubtask == nil {
		l.bySubtask = map[int]checkpoint.Lateness{}
	}
	before := l.bySubtask[subtask]
	l.bySubtask[subtask] = now
	return checkpoint.Lateness{Late: now.Late - before.Late, Read: now.Read - before.Read}
}
