package offline

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/remote/tracing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// Options describe a job.
type Options struct {
	Graph *topology.Graph
	// Partitions has the partition count of each topic. The default is 1. The topic pattern of a
	// source matches only the topics that are listed here.
	Partitions topology.Partitions
	// Subtasks is 1 by default. Groups is the number of key groups, which the plan chooses by default.
	Subtasks, Groups int
	// Unaligned lets barriers overtake records.
	Unaligned bool
	// Expires gives aligned barriers a timeout, which ends at a random turn. It requires Random.
	Expires bool
	// SettleTimeout limits how long a barrier waits for unfinished work, on the virtual clock; see
	// task.Options. It is an hour by default. If it is negative, no barrier waits for such work.
	SettleTimeout time.Duration
	// Start is the first time of the virtual clock.
	Start time.Time
	// IdleByWaiting makes only Job.Wait count towards the time after which a quiet partition is idle.
	// SetClock then makes no partition idle, and Restart carries that time over to the new attempt.
	// For that, the caller must call Commit before Restart, and must not change the sources.
	IdleByWaiting bool
	// EveryUpdate makes sinks write every update of a key where they would write net changes by
	// default. NetsCopies makes more sinks write net changes, as plan version 2 did. See
	// topology.WithEveryUpdate and topology.WithNettedCopies.
	EveryUpdate, NetsCopies bool
	// Unmerged makes the job pass on each change of a row, without merging changes; see
	// topology.Plan.Unmerged.
	Unmerged bool
	// Scripted tells the job that the caller supplies records one by one, in the order in which they
	// are to be processed. A step with a TTL, which otherwise may hold records back to sort them by
	// time, then takes each at once; see task.FeedScript.
	Scripted bool
	// ReadAhead is the number of bytes that a partition may read beyond the job's lowest watermark.
	ReadAhead int64
	// Tracer records the calls to services. It is nil if tracing is off.
	Tracer *tracing.Tracer
	// DropState lets Restart give up the state that a changed pipeline cannot use.
	DropState bool
	// Unconverted names the steps whose stored state is discarded instead of converted, as with
	// --drop-state.
	Unconverted []string
	// Dropping names the operators that --drop-state would name. It matters only where that flag
	// changes what a restore does, as for a reader that is moved around waiting records.
	Dropping []string
	// AcceptNulls lets Restart continue with stored rows that lack a field which the pipeline reads,
	// and with added aggregates that lack the earlier records.
	AcceptNulls bool
	// FirstForms makes operators without stored state start without shortcuts, to imitate state that
	// was stored without them. Shortcuts are the optimizer's rules that change what is stored.
	FirstForms bool
	// Random varies the schedule. It is nil for the fastest one.
	Random *rand.Rand
	// Retries makes the job wait for an unavailable service. By default the job fails.
	Retries bool
}

// alignment returns the settings for barriers. The timeout never ends by the clock: the job ends it
// itself, through task.Driver.Expire.
func (o *Options) alignment() task.Alignment {
	if o.Expires || o.Unaligned {
		return task.Alignment{Unaligned: o.Unaligned, Timeout: math.MaxInt64}
	}
	return task.Alignment{}
}

// Job is a running pipeline.
type Job struct {
	opts Options
	now  time.Time
	// inputs holds the records of each partition, by topic.
	inputs map[string][][]record.Record
	// stalled marks the partitions that deliver nothing, as with an unreachable broker.
	stalled map[topicPartition]bool
	// stable has the last stable offset of each partition in which an upstream producer has an open
	// transaction. The job reads only up to that offset.
	stable map[topicPartition]int
	// held counts the records at the end of each partition that cannot be read yet.
	held map[topicPartition]int
	// waited is the sum of all waits.
	waited time.Duration
	// bounded is true once no further input will be appended; see End.
	bounded bool
	// finite is true for a job of StartFinite or StartStreaming, whose checkpoints do not copy the
	// state. streams has the input and the receiver of the results, only for StartStreaming.
	finite  bool
	streams *Streams
	// committed holds the results up to last, the last complete checkpoint.
	committed map[string][]record.Record
	last      *checkpoint
	attempt   *attempt

	intermediates intermediates
}

type topicPartition struct {
	topic     string
	partition int32
}

// Start starts a job with empty topics.
func Start(o Options) (*Job, error) {
	j := newJob(o)
	return j, j.Restart(o)
}

func newJob(o Options) *Job {
	return &Job{
		now: o.Start, inputs: map[string][][]record.Record{}, stalled: map[topicPartition]bool{},
		committed: map[string][]record.Record{},
		stable:    map[topicPartition]int{},
		held:      map[topicPartition]int{},
	}
}

// feed tells the subtasks what kind of input they read in place of Kafka.
func (j *Job) feed() task.Feed {
	switch {
	case j.opts.Scripted:
		return task.FeedScript
	case j.finite:
		return task.FeedFiles
	}
	return task.FeedSimulation
}

// Options returns the options of the current attempt.
func (j *Job) Options() Options { return j.opts }

// Plan returns the plan of the current attempt.
func (j *Job) Plan() *topology.Plan { return j.attempt.plan }

// Shortcuts names the optimizer's rules that Plan has applied and that change what is stored.
func (j *Job) Shortcuts() []string { return j.Plan().Features()[topology.FeatureShortcuts] }

// Stats returns the counters of a subtask of the current attempt.
func (j *Job) Stats(subtask int) *task.Stats { return j.attempt.subtasks[subtask].Stats() }

// Restart crashes the job and restores its last checkpoint with the given options. Results that were
// not committed are lost. The graph may differ if no state is lost by that. The number of key groups
// may differ if no in-flight record is for a step. If o.Groups is 0, that number stays the same.
func (j *Job) Restart(o Options) (err error) {
	if j.finite && j.attempt != nil {
		return errors.New("a finite job keeps no state to restart from")
	}
	o.Subtasks = max(o.Subtasks, 1)
	if o.Groups == 0 && j.last != nil {
		o.Groups = j.last.groups
	}
	inputs := o.Graph.Inputs(o.Partitions.Topics())
	outputs := o.Graph.Outputs(o.Partitions.Topics())
	counts := topology.Partitions{}
	for _, topic := range slices.Concat(inputs, outputs) {
		counts[topic] = max(o.Partitions[topic], 1)
	}
	for _, topic := range inputs {
		j.inputs[topic] = append(j.inputs[topic], make([][]record.Record, max(0, counts[topic]-len(j.inputs[topic])))...)
	}
	j.opts = o
	j.intermediates = intermediates{topics: o.Graph.IntermediateTopics()}
	j.Close()
	previous := j.attempt
	j.attempt, err = newAttempt(j, counts)
	// A partition that was quiet before the crash keeps the time for which it has been quiet.
	if err == nil && o.IdleByWaiting && previous != nil {
		for _, s := range j.attempt.subtasks {
			task.Drive(s).ContinueIdleness(previous.subtasks)
		}
	}
	return err
}

// Close ends the job's calls to services. A pipeline without the verb call does not need it.
func (j *Job) Close() { j.attempt.close() }

// Append adds r to the partition r.Partition of an input topic, and returns its offset.
func (j *Job) Append(topic string, r record.Record) (offset int64, err error) {
	partitions := j.inputs[topic]
	if r.Partition < 0 || int(r.Partition) >= len(partitions) {
		return 0, fmt.Errorf("topic %s has %d partitions, and the record is for partition %d",
			topic, len(partitions), r.Partition)
	}
	r.Offset, r.Group = int64(len(partitions[r.Partition])), record.NoGroup
	partitions[r.Partition] = append(partitions[r.Partition], r)
	return r.Offset, nil
}

// Stall makes a partition deliver nothing and never count as read to its end, or ends that.
func (j *Job) Stall(topic string, partition int32, stalled bool) {
	j.stalled[topicPartition{topic, partition}] = stalled
}

// Now returns the virtual clock.
func (j *Job) Now() time.Time { return j.now }

// SetClock moves the virtual clock. The job notices that in its next turns.
func (j *Job) SetClock(now time.Time) { j.now = now }

// End declares that no record will be appended. All watermarks then become infinite.
func (j *Job) End() {
	j.bounded = true
	for _, s := range j.attempt.subtasks {
		task.Drive(s).Bound()
	}
}

// Step lets random subtasks do the given number of turns. It requires Options.Random. A turn is
// much faster than a call to a service, so some turns first give the replies a moment to arrive.
func (j *Job) Step(ctx context.Context, turns int) error {
	for range turns {
		if j.attempt.waiting() && j.opts.Random.IntN(3) == 0 {
			moment, cancel := context.WithTimeout(ctx, time.Millisecond)
			j.attempt.awaitReply(moment)
			cancel()
		}
		if _, err := j.attempt.turn(ctx, j.opts.Random.IntN(j.opts.Subtasks)); err != nil {
			return j.repeatUnmerged(ctx, err)
		}
	}
	return nil
}

// Settle runs the job until it has nothing left to do. It takes a checkpoint only if a barrier has
// paused the sources to get a settled checkpoint, because they resume only after a checkpoint.
func (j *Job) Settle(ctx context.Context) error {
	for {
		if err := j.run(ctx, func() bool { return false }); err != nil || !j.attempt.paused {
			return err
		}
		if err := j.Checkpoint(ctx); err != nil {
			return err
		}
	}
}

// run gives each subtask a turn, round after round, until done reports true or the job has nothing
// left to do. resting counts the successive rounds without work.
func (j *Job) run(ctx context.Context, done func() bool) error {
	// A turn without work can still resume a partition, so the job rests only after two such rounds.
	for resting := 0; resting < 2 && !done(); {
		resting++
		for i := range j.opts.Subtasks {
			worked, err := j.attempt.turn(ctx, i)
			if err != nil {
				return j.repeatUnmerged(ctx, err)
			}
			if worked {
				resting = 0
			}
		}
		// A few extra turns of random subtasks break up the fixed order.
		if j.opts.Random != nil && resting == 0 && !done() {
			if err := j.Step(ctx, j.opts.Random.IntN(4)); err != nil {
				return err
			}
		}
		// The job may only seem to rest, because its subtasks wait for an alignment timeout to end.
		if resting == 2 && j.opts.alignment().Timeout > 0 && j.attempt.expire() {
			resting = 0
		}
		// A call to a service is outstanding, and its reply will bring more work.
		if resting == 2 && !done() && j.attempt.waiting() {
			j.attempt.awaitReply(ctx)
			resting = 0
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// repeatUnmerged returns the error of a turn, unless that concerns a merged row. Such a row may
// stand for several changes, so its error names no input record. repeatUnmerged then does what weir
// run does: it restores the last checkpoint, and reads the input again without merging. A finite
// job has no state to restore.
func (j *Job) repeatUnmerged(ctx context.Context, err error) error {
	bad, ok := errors.AsType[*task.RecordError](err)
	if !ok || !bad.Merged || j.finite {
		return err
	}

	unmerged, stopping := j.opts, j.attempt.stopping
	unmerged.Unmerged = true
	if err := j.Restart(unmerged); err != nil {
		return err
	}
	j.opts.Unmerged = false // only this attempt is unmerged: a later Restart(j.Options()) merges again
	err = j.Commit(ctx)
	j.attempt.stopping = stopping
	return err
}

// Trigger starts a checkpoint unless one is in progress. It completes during later turns.
func (j *Job) Trigger() { j.attempt.trigger() }

// Checkpoint completes the checkpoint in progress, if any, and then takes another one.
func (j *Job) Checkpoint(ctx context.Context) error {
	done := func() bool { return j.attempt.open == nil }
	if err := j.run(ctx, done); err != nil {
		return err
	}
	j.Trigger()
	if err := j.run(ctx, done); err != nil || done() {
		return err
	}
	return errors.New("the job has stopped working, and its checkpoint is not complete")
}

// Commit processes all input and commits all results, including those that operators emit at barriers.
// Rows stay held if a part of their change waits for further input or for the clock.
func (j *Job) Commit(ctx context.Context) error {
	for {
		passed := j.intermediates.passed
		if err := j.Settle(ctx); err != nil {
			return err
		}

		awaited := j.awaitsBarrier()
		if err := j.Checkpoint(ctx); err != nil {
			return err
		}
		// Another round is needed if the checkpoint has left work, if the job has committed records to
		// a topic that it reads itself, or if the watermark of such a topic was waiting for a
		// checkpoint.
		if !j.last.moving && !j.last.asksToSettle && j.intermediates.passed == passed && !awaited {
			return nil
		}
	}
}

// HasInFlight reports whether the last checkpoint has in-flight records.
func (j *Job) HasInFlight() bool { return j.last != nil && len(j.last.inFlight) > 0 }

// HasHeldBlocks reports whether the last checkpoint has rows that did not fit into the memory of
// their output.
func (j *Job) HasHeldBlocks() bool {
	return j.last != nil && slices.ContainsFunc(j.last.inFlight, func(f InFlight) bool { return f.Handle.IsHeldBlock() })
}

// HoldsErrors reports whether a row has failed, and its error is held back until a checkpoint. A
// later version of the row may replace it before then.
func (j *Job) HoldsErrors() bool {
	return slices.ContainsFunc(j.attempt.subtasks, func(s *task.Subtask) bool { return task.Drive(s).HoldsErrors() })
}

// SettledPositions returns the positions of the last checkpoint, or nil if that is not settled.
func (j *Job) SettledPositions() []record.Position {
	if j.last == nil || j.last.behind {
		return nil
	}
	return j.last.positions
}

// Output returns the committed records of a topic. The records of one key are in the topic's order.
func (j *Job) Output(topic string) []record.Record { return j.committed[topic] }
