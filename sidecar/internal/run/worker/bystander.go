package worker

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
)

// A command can replay a job's history in its own process while the job runs on; see the package
// sidecar/internal/run/ahead. It uses the same workers as the job, but must not write to the job's
// topics. This file hands the results of such a process to a Bystander instead.

// Bystander takes the place of the outputs in a process that replays beside the job. Several subtasks may
// call it at once.
type Bystander interface {
	// Append gets the records that the job would write to a topic, and must not keep them. An error
	// ends the attempt.
	Append(topic string, records []record.Record) error
	// Correct gets each correction that the job would write. hasRow tells whether the topic has a
	// row for its key.
	Correct(topic string, r *record.Record, hasRow bool)
	// Late is told at each checkpoint which steps of a subtask have found a record late so far. delay
	// is the greatest lag of a record behind the others in one of the subtask's partitions.
	Late(steps []string, delay time.Duration)
}

// sinkOf returns where a subtask sends its results: to Kafka, or to the Bystander if there is one.
func (dep *Deployment) sinkOf(subtask int) task.Sink {
	if dep.env.Bystander != nil {
		return bystanderSink{dep, subtask}
	}
	return dep.writer.Lane(subtask)
}

// activeAtCut returns the partitions that must not count as idle at the cut, the offsets at which
// the replay ends. A replay beside the job ends while those partitions still get records. If they
// counted as idle, the watermark would advance without them, and their next records could be late.
// The result is nil without a Bystander.
func (dep *Deployment) activeAtCut() []record.Position {
	if dep.env.Bystander != nil {
		return dep.deploy.Repair.Active
	}
	return nil
}

// runOutputs starts the goroutines that write to topics and destinations.
func (dep *Deployment) runOutputs(ctx context.Context, g *errgroup.Group) {
	if dep.env.Bystander == nil {
		g.Go(func() error { return dep.writer.Run(ctx) })
	}
	g.Go(func() error { return dep.deliveries.Run(ctx, dep.endIdleness) })
}

// bystanderSink is a task.Sink that writes nothing.
type bystanderSink struct {
	dep     *Deployment
	subtask int
}

// Begin implements task.Sink.
func (bystanderSink) Begin(record.Identity) {}

// Write implements task.Sink. It shows the Bystander the records that the job would append. It
// skips corrections, because the corrector passes those to Bystander.Correct itself.
func (s bystanderSink) Write(output int, records []record.Record) error {
	if s.dep.deploy.Repair.In(checkpoint.Correcting) {
		return nil
	}
	return s.dep.env.Bystander.Append(s.dep.plan.Outputs[output].Topic, records)
}

// Full implements task.Sink.
func (bystanderSink) Full() bool { return false }

// Flush implements task.Sink.
func (bystanderSink) Flush() {}

// Barrier implements task.Sink. No write is outstanding, so it confirms the writes of checkpoint n
// at once.
func (s bystanderSink) Barrier(n record.CheckpointID, _ record.Identity) {
	s.dep.subtasks[s.subtask].Written(n)
}
