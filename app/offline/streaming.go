package offline

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// Streams connects a job to input and output that the job does not store.
type Streams struct {
	// Source delivers all partitions.
	Source interface {
		task.Source
		task.ClockedSource
	}
	// Tables names the sources that must be read before any lookup in them, like a source that is
	// declared as a table. The plan may not mark them as tables itself, because their rows get a key
	// only from a later operator.
	Tables []string
	// Write receives results without waiting for a checkpoint to commit them. The records are valid
	// only during the call.
	Write func(topic string, records []record.Record)
}

// StartStreaming starts a job with one subtask that holds only its state in memory. Append and
// Output do not apply to the job, and it cannot be restarted or saved.
func StartStreaming(o Options, streams Streams) (*Job, error) {
	o.Subtasks = 1
	j := newJob(o)
	j.finite, j.streams = true, &streams
	return j, j.Restart(o)
}

// markTables applies s.Tables to a plan. s may be nil.
func (s *Streams) markTables(plan *topology.Plan) {
	for i := range plan.Sources {
		if s != nil && slices.Contains(s.Tables, plan.Sources[i].Name) {
			plan.Sources[i].Table = true
		}
	}
}

// connect returns the source of a subtask, and the positions at which it starts.
func (j *Job) connect(stored *source) (task.Source, map[record.SourcePartition]record.Position) {
	var in task.Source = stored
	if j.streams != nil {
		in = j.streams.Source
	}
	positions := map[record.SourcePartition]record.Position{}
	for _, at := range stored.partitions {
		positions[at] = in.Position(at)
	}
	return in, positions
}
