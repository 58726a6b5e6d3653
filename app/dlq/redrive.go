package dlq

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/redrive"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Options configure a redrive.
type Options struct {
	// Causes are the IDs of the causes to redrive. None selects all.
	Causes []string
	// To is the topic to write. If it is empty, each record goes to its input topic.
	To string
	// Again also selects the dead letters that count as redriven. A run that is repeated then writes
	// its records again, so To must be a topic that the job does not read.
	Again bool
	// Accept names the risks that the user accepts; see [Risks].
	Accept []string
	// DryRun reads everything and writes nothing.
	DryRun bool
	// Batch is the most dead letters in one transaction, from 1 to MaxBatch.
	Batch int
	// Replayed are the positions up to which a rebuild or a rollback has read the input again. A
	// record before them may have succeeded in that replay, so a redrive could duplicate it.
	Replayed []record.Position
	// Rebuilding is true while a rebuild is requested. Replayed may not have its positions yet.
	Rebuilding bool
}

// MaxBatch keeps an entry of the progress topic below Kafka's default size limit.
const MaxBatch = 1000

// maxPending limits the dead letters of one run, each of which takes about 130 bytes of memory.
const maxPending = 500_000

// UnknownCauseError is a selected cause that no dead letter has.
type UnknownCauseError struct{ ID string }

// Error implements error.
func (e *UnknownCauseError) Error() string {
	return fmt.Sprintf("no dead letter has the cause %q; weir dlq list shows the IDs", e.ID)
}

// pending is a selected dead letter that has not been redriven.
type pending struct {
	// at is the position of the dead letter, and origin is that of its input record.
	at, origin Position
	kind       *kind
	// timestamp and hash identify the input record if the dead letter has no topic ID.
	timestamp int64
	hash      uint64
	// isCopy is true if the dead letter has the key, value and headers of the input record.
	isCopy bool
}

// kind is what many dead letters have in common. They share one such value, which saves memory.
type kind struct {
	// cause is the ID of the Cause, and topic is the input topic.
	cause, topic string
	failure      failure
	// preserved is true if the failed step gets the key, value and headers of the input record.
	preserved bool
	// dropper names a source or an operator before the failed step that drops a repeated record, or
	// is empty. dropperIsTable is true if that is a table, which drops only a repetition of its
	// current row.
	dropper        string
	dropperIsTable bool
}

// run is one redrive.
type run struct {
	*Queue
	Options
	flow   *flow
	report *Report
	// done has what has been redriven so far.
	done *progress
	// topics has the dead-letter topics, the input topics and the target.
	topics map[string]*scan.Topic
	// configs and kinds are the caches of the methods settings and kindOf.
	configs map[string]topicConfig
	kinds   map[kind]*kind
	// pending is sorted by origin once collect has returned.
	pending []pending
}

// Redrive writes the input records of the selected dead letters, up to the current end of the
// dead-letter topics. It writes nothing if the report has [Report.Unaccepted] risks. After an
// error, the report is nil or counts what is known to be committed.
func (q *Queue) Redrive(ctx context.Context, o Options) (*Report, error) {
	r := &run{
		Queue: q, Options: o, topics: map[string]*scan.Topic{}, configs: map[string]topicConfig{}, kinds: map[kind]*kind{},
		report: &Report{DryRun: o.DryRun, Records: map[string]int{}, Skipped: []Skipped{}, Risks: []Risk{}},
	}
	if err := r.collect(ctx); err != nil {
		return nil, err
	}
	r.assess(ctx)
	if len(r.pending) == 0 || len(r.report.Unaccepted()) > 0 {
		r.report.Refused = len(r.pending)
		return r.report, nil
	}
	return r.report, r.send(ctx)
}

// collect finds the pending dead letters.
func (r *run) collect(ctx context.Context) error {
	s, err := r.snapshot(ctx)
	if err != nil {
		return err
	}
	r.done = s.done
	for _, t := range s.topics {
		r.topics[t.Name] = t
	}
	// The end offsets of the input topics must be fetched after those of the dead-letter topics.
	// Otherwise the origin of a new dead letter could lie beyond the end of its partition, and
	// would count as gone.
	if err := r.describeInputs(ctx); err != nil {
		return err
	}
	found := map[string]bool{}
	r.report.Foreign, err = r.each(ctx, s, func(l *letter) {
		id, _ := causeOf(l)
		if slices.Contains(r.Causes, id) {
			found[id] = true
		}
		if len(r.Causes) == 0 || found[id] {
			r.admit(l, id)
		}
	})
	if i := slices.IndexFunc(r.Causes, func(id string) bool { return !found[id] }); err == nil && i >= 0 {
		return &UnknownCauseError{r.Causes[i]}
	}
	slices.SortStableFunc(r.pending, func(a, b pending) int { return a.origin.compare(b.origin) })
	return err
}

// describeInputs fetches the metadata of the input topics and the target. It also builds r.flow,
// which follows their records through the pipeline.
func (r *run) describeInputs(ctx context.Context) (err error) {
	var existing []string
	if r.Graph.HasPatterns() || r.Graph.HasSinkPatterns() {
		if existing, err = r.Client.Cluster.TopicNames(ctx); err != nil {
			return err
		}
	}
	if r.flow, err = newFlow(r.Graph, existing...); err != nil {
		return err
	}
	names := r.Graph.Inputs(existing)
	if r.To != "" {
		names = append(names, r.To)
	}
	for _, name := range names {
		if r.topics[name], err = r.Client.Describe(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// admit makes a selected dead letter pending, or counts why it is not.
func (r *run) admit(l *letter, cause string) {
	switch {
	case l.origin.Topic == "":
		r.report.skip(noOrigin, l.at)
		return
	case !r.Again && r.done.covers(l.at, l.origin):
		r.report.Before++
		return
	case !r.reads(l.origin.Topic):
		r.report.skip(unknownTopic, l.at)
		return
	case subscription.IsRemote(r.target(l.origin)):
		r.report.skip(remoteTopic, l.at)
		return
	}
	p := pending{
		at: l.at, origin: l.origin, kind: r.kindOf(l, cause), timestamp: l.timestamp.UnixMilli(), hash: contentHash(l.record),
	}
	// p.kind.topic equals p.origin.Topic. Sharing that one string saves a copy for each dead
	// letter.
	p.origin.Topic, p.isCopy = p.kind.topic, p.kind.preserved && !l.altered
	switch {
	case !r.retained(p.origin) && !r.mayCopy(&p):
		r.skipGone(&p)
	case len(r.pending) == maxPending:
		r.report.skip(overLimit, l.at)
	default:
		r.pending = append(r.pending, p)
	}
}

func (r *run) reads(topic string) bool {
	return slices.ContainsFunc(r.flow.plan.Sources, func(s topology.Source) bool { return s.Topic == topic })
}

// kindOf returns the shared kind of a dead letter. To bound the memory, causes beyond maxCauses
// count as one, and the cache stops growing at twice that number.
func (r *run) kindOf(l *letter, cause string) *kind {
	key := kind{cause: cause, topic: l.origin.Topic, failure: failureOf(l)}
	if len(r.kinds) >= maxCauses && r.kinds[key] == nil {
		key.cause = otherCauses
	}
	k := r.kinds[key]
	if k == nil {
		k = &kind{cause: key.cause, topic: key.topic, failure: key.failure, preserved: r.flow.preserved(key.topic, l.step)}
		k.dropper, k.dropperIsTable = r.flow.dropper(key.topic, l.step)
		if len(r.kinds) < 2*maxCauses {
			r.kinds[key] = k
		}
	}
	return k
}

// retained reports whether the input topic may still have the record at origin.
func (r *run) retained(origin Position) bool {
	t := r.topics[origin.Topic]
	if t.ID.Replaces(origin.TopicID) || int(origin.Partition) >= len(t.Spans) {
		return false
	}
	return t.Spans[origin.Partition].From <= origin.Offset && origin.Offset < t.Spans[origin.Partition].To
}

// mayCopy reports whether the dead letter itself may be written in place of its lost input record.
// It must be an exact copy, and the user must have accepted that risk.
func (r *run) mayCopy(p *pending) bool { return p.isCopy && slices.Contains(r.Accept, Copies) }

// skipGone counts a dead letter whose input record is gone. The reason tells the user whether the
// dead letter could be sent in its place.
func (r *run) skipGone(p *pending) {
	if p.isCopy {
		r.report.skip(copyable, p.at)
	} else {
		r.report.skip(gone, p.at)
	}
}

// target returns the topic that the record at origin is written to.
func (r *run) target(origin Position) string {
	if r.To != "" {
		return r.To
	}
	return origin.Topic
}

const cleanupPolicy, maxMessageBytes = "cleanup.policy", "max.message.bytes"

// topicConfig is the settings of a topic, or why they cannot be read.
type topicConfig struct {
	settings kafka.Settings
	err      error
}

// settings returns settings of a topic. It returns none if the brokers do not tell them.
func (r *run) settings(ctx context.Context, topic string) kafka.Settings {
	c, known := r.configs[topic]
	if !known {
		all, err := r.Client.Cluster.TopicSettings(ctx, []string{topic}, cleanupPolicy, maxMessageBytes)
		c = topicConfig{all[topic], err}
		r.configs[topic] = c
	}
	return c.settings
}

// outgoing returns the record to write for the input record of p. It has the same partition, modulo
// the partition count of the target. Its weir.* headers are replaced by one that names the origin.
func (r *run) outgoing(p *pending, original *scan.Record) *scan.Record {
	topic := r.topics[r.target(p.origin)]
	headers := slices.DeleteFunc(slices.Clone(original.Headers), func(h scan.Header) bool {
		return strings.HasPrefix(h.Key, "weir.")
	})
	at := redrive.Original{Topic: p.origin.Topic, Partition: p.origin.Partition, Offset: p.origin.Offset}
	return &scan.Record{
		Topic: topic.Name, Partition: p.origin.Partition % int32(len(topic.Spans)), //nolint:gosec // a partition count
		Key: original.Key, Value: original.Value, Timestamp: original.Timestamp,
		Headers: append(headers, scan.Header{Key: redrive.Header, Value: []byte(at.String())}),
	}
}
