package worker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/bounded"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// endPoll is the time between two checks for the end of a bounded input.
const endPoll = 5 * time.Millisecond

// announceEnd logs bounded.Finished once all results of a bounded input are committed. It writes the
// summary before that, and also if the attempt fails.
func (dep *Deployment) announceEnd(ctx context.Context) error {
	failed := dep.awaitEnd(ctx)
	if err := errors.Join(failed, dep.writeSummary(failed == nil)); err != nil {
		return err
	}
	dep.env.Settings.Logger.Info(bounded.Finished)
	return nil
}

// awaitEnd waits until all results of a bounded input are committed. That is so
// when the input is read, the last watermark has passed the timed steps, and no step has done
// anything during a whole checkpoint after that. The last condition covers the records that no
// watermark accounts for, such as changes of a table without event time. It then waits for
// the sinks that deliver.
func (dep *Deployment) awaitEnd(ctx context.Context) error {
	ending := endingSteps(dep.plan)
	for {
		if err := sleep.For(ctx, endPoll); err != nil {
			return err
		}
		if !dep.consumer.AtEnd() || !dep.reachedEndOfTime(ending) || dep.awaitsService() {
			continue
		}
		before := dep.stepCounters()
		if err := dep.awaitNewCheckpoint(ctx); err != nil {
			return err
		}
		if slices.Equal(before, dep.stepCounters()) && !dep.awaitsService() {
			break
		}
	}
	return dep.deliveries.AwaitEnd(ctx, dep.env.Kafka)
}

// endingSteps returns the timed steps whose watermark becomes infinite. Behind a source with an
// estimated watermark it does not, because timers there do not fire beyond the newest record.
func endingSteps(p *topology.Plan) (steps []int) {
	var estimated []int
	for _, s := range p.Sources {
		if s.Time != nil && s.Time.Estimated {
			estimated = append(estimated, p.Downstream(s.Out...)...)
		}
	}
	for i := range p.Steps {
		if p.Steps[i].Timed && !slices.Contains(estimated, i) {
			steps = append(steps, i)
		}
	}
	return steps
}

func (dep *Deployment) reachedEndOfTime(steps []int) bool {
	for _, i := range dep.local {
		for _, step := range steps {
			if dep.subtasks[i].Stats().Steps[step].Watermark.Load() != record.EndOfTime {
				return false
			}
		}
	}
	return true
}

// awaitsService reports whether a step has records that its service has not answered.
func (dep *Deployment) awaitsService() bool {
	for _, stats := range dep.subtaskStats() {
		for i := range stats.Steps {
			if stats.Steps[i].Waiting.Load() > 0 {
				return true
			}
		}
	}
	return false
}

// stepCounters returns values that change whenever a step takes, emits or releases a record.
func (dep *Deployment) stepCounters() (counters []int64) {
	for _, i := range dep.local {
		steps := dep.subtasks[i].Stats().Steps
		for j := range steps {
			counters = append(counters, steps[j].RecordsIn.Load(), steps[j].RecordsOut.Load(), steps[j].Buffered.Load())
		}
	}
	return counters
}

// awaitNewCheckpoint asks for a barrier and waits until its checkpoint is committed.
func (dep *Deployment) awaitNewCheckpoint(ctx context.Context) error {
	last := max(dep.deploy.Checkpoint, record.CheckpointID(dep.triggered.Load()))
	for dep.env.Status.LastCommit().Checkpoint <= last {
		// The coordinator ignores the request once it has sent a barrier after last.
		request := task.Report{Urgent: true, Attempt: dep.deploy.Attempt, Checkpoint: last}
		if err := dep.report(ctx, control.Report{Report: request}); err != nil {
			return err
		}
		if err := sleep.For(ctx, endPoll); err != nil {
			return err
		}
	}
	return nil
}
