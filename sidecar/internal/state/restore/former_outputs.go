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
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/duplicate"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// FormerOutputs are the topics that an edit has removed while records were waiting for them. The attempt writes
// those records before its first checkpoint, and then ends.
type FormerOutputs map[string]*formerOutput

type formerOutput struct {
	was checkpoint.Topic
	// step is one of those in which the records wait.
	step string
	// partitions includes those that the job has never written.
	partitions int
	// isTable is true if the topic holds upserts.
	isTable bool
	// left has the offsets at which the job left the partitions, and seen their ends at the restore. Timestamps
	// decide in a partition that left lacks.
	left, seen []int64
	// leftAt is the time of the restored checkpoint.
	leftAt time.Time
	// producers are those of the job.
	producers []int64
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

func (f FormerOutputs) topics() (list []checkpoint.Topic) {
	for _, topic := range f.Widths().Topics() {
		list = append(list, f[topic].was)
	}
	return list
}

// formerOutputError is a reason why only the user can decide on the waiting records.
type formerOutputError string

// Error implements error.
func (e formerOutputError) Error() string { return string(e) }

// OperatorDecides marks an error that a restart would repeat.
func (formerOutputError) OperatorDecides() bool { return true }

func wrapFormer(err error, topic, step string) error {
	if !failure.NeedsIntervention(err) && !kafka.Permanent(err) {
		return fmt.Errorf("records wait for the former output %s: %w", topic, err)
	}
	return unwritableError{topic: topic, step: step, dropName: step, cause: err}
}

// unwritableError is a scriptnames.Refusal for the records that a former output cannot take.
type unwritableError struct {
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

// addFormerOutputs lets the attempt write the rows in list, or discards them with a warning.
func (a *attempt) addFormerOutputs(ctx context.Context, list []*topology.FormerRows) error {
	a.point.FormerOutputs = FormerOutputs{}
	for _, rows := range list {
		if err := a.placeFormerRows(ctx, rows); err != nil {
			return wrapFormer(err, rows.Topic, rows.Step)
		}
	}
	a.plan.SetFormerOutputs(a.point.FormerOutputs.Widths())
	return nil
}

// checkFormerOutputs returns the refusal of addFormerOutputs. It reads entries only if a topic has an obstacle.
func (a *attempt) checkFormerOutputs(ctx context.Context) error {
	for _, rows := range a.plan.FormerRows(a.point.Transitions) {
		if _, _, obstacle := a.findFormerOutput(ctx, rows); obstacle != nil {
			if n, err := rows.Count(a.entries.Steps(ctx, a.Settings)); n > 0 || err != nil {
				return wrapFormer(errors.Join(obstacle, err), rows.Topic, rows.Step)
			}
		}
	}
	return nil
}

func (a *attempt) placeFormerRows(ctx context.Context, rows *topology.FormerRows) error {
	count, err := rows.Count(a.entries.Steps(ctx, a.Settings))
	if err != nil || count == 0 {
		rows.Discard()
		return err
	}
	found, obsolete, err := a.findFormerOutput(ctx, rows)
	if err != nil {
		return err
	}
	if obsolete != "" {
		rows.Discard()
		a.warnOfUnwritten(rows, count, obsolete)
		return nil
	}

	if a.point.FormerOutputs[rows.Topic] == nil {
		if err := a.openFormerOutput(ctx, found); err != nil {
			return err
		}
	}
	if o := a.point.FormerOutputs[rows.Topic]; o.isTable {
		rows.Later = func(oldest int64, visit func(*record.Record, int64) error) error {
			return o.visitLater(ctx, a.Settings, oldest, visit)
		}
	}
	return a.warnOfUndelivered(ctx, rows.Topic, count)
}

func (a *attempt) openFormerOutput(ctx context.Context, o *formerOutput) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, a.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	a.point.FormerOutputs[o.was.Topic] = o
	if err := a.txns.AddOutput(ctx, outputOf(o.was), o.was.ID); err != nil || !o.isTable {
		return err
	}
	o.seen, err = o.offsets(ctx, a.Kafka, kafka.Latest)
	return err
}

func outputOf(t checkpoint.Topic) txsink.Output {
	return txsink.Output{Topic: t.Topic, Partitions: int32(t.Partitions)}
}

func (a *attempt) warnOfUnwritten(rows *topology.FormerRows, count int, reason string) {
	if count > 0 {
		names := topology.ComparedNames(a.Settings.Graph, a.point.Transitions)
		a.Status.Warn(fmt.Sprintf("the former output %s does not get %d of the records that waited in %s, because %s",
			rows.Topic, count, names.Step(rows.Step), reason))
	}
}

// warnOfUndelivered reports rows that stay in their topic, because its destination has left the pipeline too.
func (a *attempt) warnOfUndelivered(ctx context.Context, topic string, count int) error {
	hadDestination, err := a.Catalog.Notes(destinationNotes).Texts(ctx)
	inTopic := func(c record.Position) bool { return c.Topic == topic }
	if slices.Contains(hadDestination, topic) || slices.ContainsFunc(a.point.Base.Cursors, inTopic) {
		a.Status.Warn(fmt.Sprintf("the former output %s gets its waiting records (%d), but its destination does not, "+
			"because the pipeline no longer has that destination", topic, count))
	}
	return err
}

// findFormerOutput returns the topic of rows, or the reason why it does not need them. It only reads.
func (a *attempt) findFormerOutput(
	ctx context.Context, rows *topology.FormerRows,
) (_ *formerOutput, obsolete string, err error) {
	if a.repair.rebuilds || a.point.Repair.In(checkpoint.Replaying) {
		return nil, "they belong to the replay of a repair", nil
	}
	origin := a.origin()
	if runs, err := a.runsBeside(ctx, origin.Job); runs || err != nil {
		return nil, "the job " + origin.Job + " is running, and writes them unless it stops first", err
	}

	is, err := a.topic(ctx, rows.Topic)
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
		overtaken: &a.overtaken,
	}
	return o, "", a.inspectFormerOutput(ctx, o, origin)
}

// inspectFormerOutput completes o, or returns why the job may not write it.
func (a *attempt) inspectFormerOutput(ctx context.Context, o *formerOutput, origin *checkpoint.Manifest) error {
	ctx, cancel := context.WithTimeoutCause(ctx, a.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	if last := a.repair.last; last != nil && last.Written != nil {
		o.producers = last.Written.Producers
	}
	if err := o.locate(ctx, a.Kafka, origin); err != nil {
		return err
	}
	if !o.isTable && origin.Job != a.Settings.Job && a.Settings.ExactlyOnce() {
		return formerOutputError("the job " + origin.Job + " may append them too")
	}
	return o.checkRights(ctx, a.Kafka)
}

func isSame(was checkpoint.Topic, is *kafka.Topic) bool {
	return !record.TopicID(is.ID).Replaces(was.ID) && len(is.Partitions) >= was.Partitions
}

// origin describes the outputs at the checkpoint that the restored state is from.
func (a *attempt) origin() *checkpoint.Manifest {
	if s, ok := a.entries.State.(stored.Savepoint); ok {
		return &checkpoint.Manifest{
			Job: s.Job, Checkpoint: s.Checkpoint, Created: s.Taken, Outputs: s.Outputs, Written: s.Written,
		}
	}
	c, _ := a.entries.State.(stored.Checkpoint)
	return c.Manifest
}

// runsBeside reports whether job is another one, and is active.
func (a *attempt) runsBeside(ctx context.Context, job string) (bool, error) {
	if job == a.Settings.Job {
		return false, nil
	}
	other := txsink.NewTransactions(a.Kafka, txsink.TransactionOptions{Job: job, Slots: 1})
	activity, err := duplicate.Activity(ctx, a.Settings, other, a.Shutdown)
	return activity != "", err
}

func (o *formerOutput) checkRights(ctx context.Context, cluster *kafka.Cluster) error {
	all, err := cluster.Rights(ctx, o.was.Topic)
	switch rights := all[o.was.Topic]; {
	case err != nil:
		return err
	case !rights.Has(kafka.Write):
		return formerOutputError("the job needs the right Write on that topic once more")
	case !rights.Has(kafka.Read) && o.isTable:
		return formerOutputError("the job needs the right Read on that topic, to look for newer rows")
	}
	return nil
}
