package pipelinetest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/failedrow"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
)

// mode tells what happens after each record. Each mode does all that the previous one does, and
// plain does nothing. In every mode, a checkpoint is taken after each step.
type mode uint8

const (
	plain mode = iota
	// checkpointing takes a checkpoint.
	checkpointing
	// crashing also crashes the job and restores the checkpoint.
	crashing
	// rescaling also changes the parallelism.
	rescaling
)

// outcome is what a run of a test produced.
type outcome struct {
	// received has, for each expect step by its index, the new records of each output.
	received map[int]map[*output][]record.Record
	// failure is the error that ended the job, in the step failedStep and at the line failedLine.
	failure                error
	failedStep, failedLine int
}

// trial is a test that is ready to run, in any mode and any number of times.
type trial struct {
	*test
	path     string
	pipeline *pipeline
	timeline *timeline
	// everyUpdate and netsCopies change which sinks write net changes; see otherForms.
	everyUpdate, netsCopies bool
}

// run is one execution of a trial.
type run struct {
	*trial
	mode mode
	job  *offline.Job
	// crashes counts the restarts so far, and selects the next parallelism.
	crashes int
	// line is that of the current record or step.
	line int
	// lines has the line of each record that was sent.
	lines map[position]int
}

type position struct {
	topic     string
	partition int32
	offset    int64
}

// execute runs the steps. A failure of the job is part of the outcome, and not an error.
func (t *trial) execute(ctx context.Context, m mode) (*outcome, error) {
	graph, err := t.pipeline.compile(ctx, t.pipeline.spec)
	if err != nil {
		return nil, err
	}
	r := &run{trial: t, mode: m, lines: map[position]int{}}
	r.job, err = offline.Start(offline.Options{
		Graph: graph, Partitions: t.partitions, Start: time.UnixMilli(t.timeline.start), IdleByWaiting: true, Scripted: true,
		EveryUpdate: t.everyUpdate, NetsCopies: t.netsCopies,
		// If the changes of a row were merged, a later record could replace an invalid row before
		// its error shows.
		Unmerged: true,
	})
	if err != nil {
		return nil, err
	}
	defer r.job.Close()
	if err := r.sendConstants(ctx); err != nil {
		return nil, err
	}
	// seen counts the records of each output that earlier expect steps have taken. After a failure
	// of the job, the actions are skipped, but the expect steps still take what was committed.
	out, seen := &outcome{received: map[int]map[*output][]record.Record{}}, map[*output]int{}
	for i := range t.steps {
		if s := &t.steps[i]; s.kind == expectStep {
			out.received[i] = map[*output][]record.Record{}
			for _, o := range t.pipeline.outputs {
				all := withSingleTombstones(o.topic, r.job.Output(o.topic))
				out.received[i][o], seen[o] = t.pipeline.decode(ctx, o.topic, all[seen[o]:]), len(all)
			}
		} else if out.failure == nil {
			if out.failure = r.step(ctx, s); out.failure != nil {
				out.failedStep, out.failedLine = i, r.lineOf(out.failure)
			}
		}
	}
	return out, context.Cause(ctx)
}

// mentions reports whether the message of a failure contains text. The error of a record has up to
// three wordings: with the failed row, with only the input record, and with the step of the plan
// instead of the place in the SQL script. A test may quote any of them.
func mentions(failure error, text string) bool {
	wordings := []string{failure.Error()}
	if bad, ok := errors.AsType[*task.RecordError](failure); ok {
		wordings = append(wordings, bad.InSteps())
		if shown, ok := errors.AsType[failedrow.Error](failure); ok {
			wordings = append(wordings, strings.Replace(failure.Error(), shown.Error(), bad.Error(), 1))
		}
	}
	return slices.ContainsFunc(wordings, func(message string) bool { return strings.Contains(message, text) })
}

// lineOf returns the line of the record that caused a failure, or else that of the current step.
func (r *run) lineOf(failure error) int {
	if cause, ok := errors.AsType[*task.RecordError](failure); ok && cause.Source != "" {
		if line, found := r.lines[position{cause.Topic, cause.Partition, cause.Offset}]; found {
			return line
		}
	}
	return r.line
}

// step executes an action. The default case is the end of the input.
func (r *run) step(ctx context.Context, s *step) error {
	r.line = s.line
	switch s.kind {
	case sendStep:
		return r.send(ctx, s.inputs)
	case advanceStep:
		return r.advance(ctx, s.advance)
	default:
		r.job.End()
		return r.job.CommitAll(ctx)
	}
}

// advance moves the clock by d. A processing-time TTL counts only the time between two checkpoints,
// and counts less than one TTL for each such interval. A single interval could thus never expire a
// key, so the wait has a checkpoint at its start, middle and end.
func (r *run) advance(ctx context.Context, d time.Duration) error {
	half := (d / 2).Truncate(time.Millisecond)
	for _, part := range []time.Duration{0, half, d - half} {
		if err := r.job.Elapse(ctx, part); err != nil {
			return err
		}
		if err := r.job.Commit(ctx); err != nil {
			return err
		}
	}
	return r.disturb(ctx)
}

// send first appends all records of a step to their topics, and then lets the job read them one at
// a time. Appending them first has two effects. A partition whose record is yet to be read does not
// become idle. And a table counts all its records of the first step as its initial content.
func (r *run) send(ctx context.Context, inputs []input) error {
	clocks, now := make([]int64, len(inputs)), r.job.Now().UnixMilli()
	for i := range inputs {
		in, sent := &inputs[i], inputs[i].record
		sent.Timestamp, now = r.timeline.stamp(in, now, r.manual)
		offset, err := r.job.AppendHeld(in.source.Topic, sent)
		if err != nil {
			return err
		}
		clocks[i], r.lines[position{in.source.Topic, sent.Partition, offset}] = now, in.line
	}
	for i, in := range inputs {
		r.line = in.line
		r.job.SetClock(time.UnixMilli(clocks[i]))
		r.job.Deliver(in.source.Topic, in.record.Partition)
		if err := r.job.Settle(ctx); err != nil {
			return err
		}
		if err := r.disturb(ctx); err != nil {
			return err
		}
	}
	return r.job.Commit(ctx)
}

// disturb does what the mode demands after a record. The job holds the error of a table's row back
// until the next checkpoint, and drops it if a later version replaces the row first. So disturb
// takes a checkpoint in any mode if the job holds an error.
func (r *run) disturb(ctx context.Context) (err error) {
	if r.mode == plain && !r.job.HoldsErrors() {
		return nil
	}
	if err := r.job.Commit(ctx); err != nil {
		return err
	}
	if r.mode >= crashing {
		o := r.job.Options()
		if o.Graph, err = r.pipeline.compile(ctx, r.pipeline.spec); err != nil {
			return err
		}
		if parallelism := [...]int{3, 2, 4, 1}; r.mode == rescaling {
			o.Subtasks = parallelism[r.crashes%len(parallelism)]
		}
		r.crashes++
		if err := r.job.Restart(o); err != nil {
			return err
		}
	}
	// After a crash, processing time stands still until the next checkpoint. Take one now, so that
	// no time is lost compared with a run without crashes.
	return r.job.Commit(ctx)
}
