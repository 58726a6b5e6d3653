package dev

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/observe"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// Run runs a job on the inputs until all results are committed. It sets engine.Partitions and
// engine.Start. If the job fails, the error is a *JobError.
//
// Run returns the cause of ctx as soon as ctx ends, even if a function of the user never returns.
func Run(ctx context.Context, o Options, engine offline.Options) (*Result, error) {
	var result *Result
	ended := make(chan error, 1)
	go func() {
		var err error
		result, err = o.run(ctx, engine)
		ended <- err
	}()
	select {
	case err := <-ended:
		if ctx.Err() == nil {
			return result, err
		}
	case <-ctx.Done():
	}
	return nil, context.Cause(ctx)
}

// run does the work of Run. It plans the pipeline before it starts the job, so that a pipeline
// which does not fit the partitions fails with a planError.
func (o Options) run(ctx context.Context, engine offline.Options) (*Result, error) {
	engine.Start, engine.Partitions = time.Now(), o.partitions()
	// By default, some sinks write only the last update of each key in a checkpoint. This run has a
	// single checkpoint, so it would show only the final rows.
	engine.EveryUpdate = true
	if _, err := topology.NewPlan(engine.Graph, engine.Partitions, max(engine.Subtasks, 1)); err != nil {
		return nil, o.Failure(planError{err})
	}
	inputs := map[string][][]record.Record{}
	for topic, in := range o.Inputs {
		inputs[topic] = in.byPartition(engine.Start)
	}
	job, err := offline.StartFinite(engine, inputs)
	if err != nil {
		return nil, o.Failure(err)
	}
	defer job.Close()
	if err := o.finish(ctx, job); err != nil {
		failure := o.Failure(err)
		failure.Summary = o.summary(job, false)
		return nil, failure
	}
	result := &Result{
		Records: Batch{}, Summary: o.summary(job, true),
		Warnings: slices.Concat(engine.Graph.SchemaProblems(), engine.Graph.UnseenFields()),
	}
	for _, topic := range o.Outputs {
		result.Records[topic] = inPartitionOrder(job.Output(topic), o.Partitions)
	}
	return result, nil
}

// finish processes the input, and then fires the processing-time timers within o.Advance.
func (o Options) finish(ctx context.Context, job *offline.Job) error {
	if err := job.Finish(ctx); err != nil || o.Advance == 0 {
		return err
	}
	job.Wait(o.Advance)
	return job.Finish(ctx)
}

// planError reports a pipeline that does not fit the partitions of its topics.
type planError struct{ error }

// OperatorDecides marks the error as one that an administrator must resolve. Package cli tests for
// this method, and then exits with the same status as weir run does for such a pipeline.
func (planError) OperatorDecides() bool { return true }

// partitions returns the partition count of each input and output topic.
func (o Options) partitions() topology.Partitions {
	counts := topology.Partitions{}
	for _, topic := range o.Outputs {
		counts[topic] = int(o.Partitions)
	}
	for topic, in := range o.Inputs {
		counts[topic] = max(int(o.Partitions), len(in.lines))
	}
	return counts
}

// byPartition returns the records of each partition. The argument is the timestamp for records that
// have none.
func (in *Input) byPartition(now time.Time) [][]record.Record {
	partitions := make([][]record.Record, len(in.lines))
	for p, lines := range in.lines {
		partitions[p] = make([]record.Record, 0, len(lines))
	}
	for _, r := range in.records {
		content := contentOf(&r)
		content.Timestamp = cmp.Or(r.Timestamp, now).UnixMilli()
		partitions[r.Partition] = append(partitions[r.Partition], content)
	}
	return partitions
}

// inPartitionOrder returns the records of a topic partition by partition, with a counting sort.
func inPartitionOrder(records []record.Record, partitions int32) []embedded.Record {
	next := make([]int, partitions+1)
	for i := range records {
		next[records[i].Partition+1]++
	}
	for p := range partitions {
		next[p+1] += next[p]
	}
	sorted := make([]embedded.Record, len(records))
	for _, r := range records {
		to := &sorted[next[r.Partition]]
		next[r.Partition]++
		to.Partition, to.Timestamp = r.Partition, time.UnixMilli(r.Timestamp)
		setContent(to, &r)
	}
	return sorted
}

// summary returns the lines that tell which records the job found late, dropped, unmatched or cut.
// ended is true if the job has read all its input.
func (o Options) summary(job *offline.Job, ended bool) (summary []SummaryLine) {
	stats := make([]*task.Stats, job.Plan().Subtasks)
	for i := range stats {
		stats[i] = job.Stats(i)
	}
	for _, l := range observe.Summary(job.Plan(), stats, ended) {
		line := SummaryLine{Line: l}
		if in := o.Inputs[l.Topic]; in != nil {
			line.Place = in.place(int(l.Partition), int(l.Offset))
		}
		summary = append(summary, line)
	}
	return summary
}
