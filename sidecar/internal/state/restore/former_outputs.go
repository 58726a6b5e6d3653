package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/duplicate"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// Suppose that an edit removes a sink while results for it still wait in the stored state. Their
// input is committed as read, so they would be lost. The attempt therefore writes them to the
// removed topic, which the code calls a former output. This file finds that topic and checks that
// the job may still write it. former_writers.go looks for other producers.

// FormerOutputs are the topics that an edit has removed while records were waiting for them. The
// attempt writes those records before its first checkpoint, and then ends.
type FormerOutputs map[string]*formerOutput

// formerOutput is one topic that an edit has removed, and that still gets its waiting records.
type formerOutput struct {
	// was describes the topic as of the restored checkpoint.
	was checkpoint.Topic
	// step names a step in which the records wait. If there are several, it is one of them.
	step string
	// partitions includes those that the job has never written.
	partitions int
	// isTable is true if the topic holds upserts.
	isTable bool
	// left has, for each partition, the end offset at the restored checkpoint, and seen has the end
	// offset during this restore. The records between the two were written after the state was stored.
	// If left lacks a partition, timestamps tell which of its records are newer than the waiting ones.
	left, seen []int64
	// leftAt is the time of the restored checkpoint.
	leftAt time.Time
	// producers are the producer IDs of the job's transactions.
	producers []int64
	// overtaken counts the attempts that have failed because another producer wrote the key of a
	// waiting row; see errOvertaken. The Resolver owns the counter, so that it outlasts an attempt.
	overtaken *atomic.Int32
}

// Widths returns the number of partitions that the attempt writes in each topic.
func (f FormerOutputs) Widths() topology.Partitions {
	widths := topology.Partitions{}
	for topic, o := range f {
		widths[topic] = o.was.Partitions
	}
	return widths
}

// topics describes the former outputs as of the restored checkpoint.
func (f FormerOutputs) topics() (list []checkpoint.Topic) {
	for _, topic := range f.Widths().Topics() {
		list = append(list, f[topic].was)
	}
	return list
}

// formerOutputError is a reason why the job must not write the waiting records. Only the user can
// remove the cause, or drop the records.
type formerOutputError string

// Error implements error.
func (e formerOutputError) Error() string { return string(e) }

// OperatorDecides marks an error that a restart would repeat.
func (formerOutputError) OperatorDecides() bool { return true }

// wrapFormer adds the topic to an error about a former output. If another attempt would fail in the
// same way, the result also suggests --drop-state for the step in which the records wait.
func wrapFormer(err error, topic, step string) error {
	if !failure.NeedsIntervention(err) && !kafka.Permanent(err) {
		return fmt.Errorf("records wait for the former output %s: %w", topic, err)
	}
	return unwritableError{topic: topic, step: step, dropName: step, cause: err}
}

// unwritableError is a scriptnames.Refusal for the records that a former output cannot take.
type unwritableError struct {
	// step is the step in which the records wait. dropName is the value to suggest for
	// --drop-state, which Worded replaces by the name in a SQL script.
	topic, step, dropName string
	cause                 error
}

func (e unwritableError) Error() string {
	return fmt.Sprintf("records wait for the former output %s: %v; to drop them, pass --drop-state=%s",
		e.topic, e.cause, e.dropName)
}

func (e unwritableError) Unwrap() error { return e.cause }

func (e unwritableError) Step() string { return e.step }

func (e unwritableError) Worded(words scriptnames.StepWords) error {
	e.dropName = words.DropName
	return e
}

func outputOf(t checkpoint.Topic) txsink.Output {
	return txsink.Output{Topic: t.Topic, Partitions: int32(t.Partitions)}
}

// formerFinder decides whether a removed topic gets the records that wait for it. It only reads.
type formerFinder struct {
	settings  *settings.Settings
	kafka     *kafka.Cluster
	topics    topicFinder
	shutdown  osprocess.Shutdown
	overtaken *atomic.Int32

	entries stored.Entries
	// last is the checkpoint that the attempt follows, or nil.
	last *checkpoint.Manifest
	// replays is true if the attempt belongs to the replay of a repair.
	replays bool
}

// check returns the error with which a restore would refuse to write the waiting records in list. A
// topic that cannot be written matters only if records do wait for it. Counting them reads the
// stored state, so check does that only for such a topic.
func (f formerFinder) check(ctx context.Context, list []*topology.FormerRows) error {
	for _, rows := range list {
		if _, _, obstacle := f.find(ctx, rows); obstacle != nil {
			if n, err := rows.Count(f.entries.Steps(ctx, f.settings)); n > 0 || err != nil {
				return wrapFormer(errors.Join(obstacle, err), rows.Topic, rows.Step)
			}
		}
	}
	return nil
}

// find returns the removed topic for which rows wait. If the rows should be discarded instead, as
// when the topic was deleted, it returns nil and gives the reason in obsolete.
func (f formerFinder) find(
	ctx context.Context, rows *topology.FormerRows,
) (_ *formerOutput, obsolete string, err error) {
	if f.replays {
		return nil, "they belong to the replay of a repair", nil
	}
	origin := f.origin()
	if runs, err := f.runsBeside(ctx, origin.Job); runs || err != nil {
		return nil, "the job " + origin.Job + " is running, and writes them unless it stops first", err
	}

	is, err := f.topics.await(ctx, rows.Topic)
	if errors.As(err, new(*failure.TopicGoneError)) {
		return nil, "it was deleted", nil
	} else if err != nil {
		return nil, "", err
	}
	i := slices.IndexFunc(origin.Outputs, func(t checkpoint.Topic) bool { return t.Topic == rows.Topic && isSame(t, is) })
	if i < 0 {
		return nil, "it was recreated, or is in another cluster", nil
	}

	o := &formerOutput{
		was: origin.Outputs[i], step: rows.Step, partitions: len(is.Partitions), isTable: rows.Upserts,
		overtaken: f.overtaken,
	}
	return o, "", f.inspect(ctx, o, origin)
}

// inspect completes o, or returns why the job may not write it.
func (f formerFinder) inspect(ctx context.Context, o *formerOutput, origin *checkpoint.Manifest) error {
	ctx, cancel := context.WithTimeoutCause(ctx, f.settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	if last := f.last; last != nil && last.Written != nil {
		o.producers = last.Written.Producers
	}
	if err := o.locate(ctx, f.kafka, origin); err != nil {
		return err
	}
	// The state is from a savepoint of another job. If that job continues, it writes the same
	// waiting records, and in a topic without upserts they would then count twice.
	if !o.isTable && origin.Job != f.settings.Job && f.settings.ExactlyOnce() {
		return formerOutputError("the job " + origin.Job + " may append them too")
	}
	if stored.AbandonsRecords(f.settings, f.entries.State, f.last, o.was.Topic) {
		return formerOutputError("its destination would not get them, so keep the sink until they are delivered")
	}
	return o.checkRights(ctx, f.kafka)
}

// isSame reports whether the current topic, is, is still the one that a checkpoint describes in
// was. A topic with another ID or with fewer partitions was recreated.
func isSame(was checkpoint.Topic, is *kafka.Topic) bool {
	return !record.TopicID(is.ID).Replaces(was.ID) && len(is.Partitions) >= was.Partitions
}

// origin describes the outputs at the checkpoint that the restored state is from.
func (f formerFinder) origin() *checkpoint.Manifest {
	if s, ok := f.entries.State.(stored.Savepoint); ok {
		return &checkpoint.Manifest{
			Job: s.Job, Checkpoint: s.Checkpoint, Created: s.Taken, Outputs: s.Outputs, Written: s.Written,
		}
	}
	c, _ := f.entries.State.(stored.Checkpoint)
	return c.Manifest
}

// runsBeside reports whether job, which has stored the restored state, is a different job from this
// one and is still running. It then writes the waiting records itself.
func (f formerFinder) runsBeside(ctx context.Context, job string) (bool, error) {
	if job == f.settings.Job {
		return false, nil
	}
	other := txsink.NewTransactions(f.kafka, txsink.TransactionOptions{Job: job, Slots: 1})
	activity, err := duplicate.Activity(ctx, f.settings, other, f.shutdown)
	return activity != "", err
}

func (o *formerOutput) checkRights(ctx context.Context, cluster *kafka.Cluster) error {
	all, err := cluster.Rights(ctx, o.was.Topic)
	switch rights := all[o.was.Topic]; {
	case err != nil:
		return err
	case !rights.Has(kafka.Write):
		return formerOutputError("the job needs the ACL Write on that topic once more")
	case !rights.Has(kafka.Read) && o.isTable:
		return formerOutputError("the job needs the ACL Read on that topic, to look for newer rows")
	}
	return nil
}
