package repair

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// A repair compares the rows in the output topics with those of its replay, so it must know which
// offsets the job has written, and with which encoding of the keys. This file records that at the
// start of each attempt, and derives from it the offsets that a repair corrects.

// Job is a pipeline together with the checkpoint from which it is about to continue.
type Job struct {
	Settings *settings.Settings
	Kafka    *kafka.Cluster
	// Last is that checkpoint. It is the zero manifest for a new job.
	Last *checkpoint.Manifest
	// Outputs are the topics of the pipeline, with the number of partitions that it writes.
	Outputs []checkpoint.Topic
	Sources []topology.Source
	// SharedTables names the tables that a temporal join shares with another stream. The join has its
	// own watermark for such a table. No checkpoint stores it, so a replay cannot reproduce it.
	SharedTables []string
	// Plan is the plan to which Sources belong. Catalog is the job's checkpoint store.
	Plan    *topology.Plan
	Catalog *checkpoint.Catalog
	// Stale, unless it is nil, gets the number of rows that each reload deletes from the job's table.
	// CompareTables fills it.
	Stale map[string]int64
	// Differing, unless it is nil, gets each table in doubt. CompareTables fills it, and then leaves
	// Repair.Doubts alone.
	Differing map[string]TableDoubt
}

// short returns a digest of text with 12 characters, or "" for an empty text.
func short(text string) string {
	if text == "" {
		return ""
	}
	return digest.Of([]byte(text))[:12]
}

// includes reports whether a list has a topic, and not one of the same name that was deleted.
func includes(list []checkpoint.Topic, t checkpoint.Topic) bool {
	return slices.ContainsFunc(list, func(was checkpoint.Topic) bool {
		return was.Topic == t.Topic && !t.ID.Replaces(was.ID)
	})
}

// sinkTopic is an output that a sink names.
type sinkTopic struct {
	checkpoint.Topic
	// use tells how the sinks write the topic.
	use topology.TopicUse
	// written is the topic's entry for checkpoint.Written, without the end offsets.
	written checkpoint.WrittenTopic
}

// hasPast reports whether a replay has anything to replace for the topic: the rows of an upsert
// topic, or results that still wait in the query's state.
func (t *sinkTopic) hasPast() bool { return t.use.Upserts || t.use.Waits }

// sinkTopics returns the outputs that a sink names as its topic, which leaves out others such as
// the ledger. If the encoding or the partitioning of a topic's keys differs from that at the last
// checkpoint, its count Rekeyed goes up by one.
func (j *Job) sinkTopics() (list []sinkTopic) {
	g := j.Settings.Graph
	for _, t := range j.Outputs {
		if !slices.ContainsFunc(g.Sinks, func(s topology.SinkNode) bool { return s.Topic == t.Topic }) {
			continue
		}

		use := topology.UseOf(g, t.Topic)
		is := checkpoint.WrittenTopic{
			Topic: t.Topic, Keys: short(fmt.Sprint(t.Partitions, " ", use.Keys)), Waits: use.Waits,
			Timing: short(use.Schedule()),
		}
		if was := j.Last.Written.Topic(t.Topic); was.Keys != "" && includes(j.Last.Outputs, t) {
			is.Rekeyed = was.Rekeyed
			if was.Keys != is.Keys {
				is.Rekeyed++
			}
		}
		list = append(list, sinkTopic{t, use, is})
	}
	return list
}

// Written describes the outputs at the start of an attempt, with the current end offsets of the
// upsert topics. The earlier attempts must be fenced, so that they cannot write beyond those
// offsets.
func (j *Job) Written(ctx context.Context, revision string) (*checkpoint.Written, error) {
	lost, err := j.lostTopics(ctx)
	if err != nil {
		return nil, err
	}
	w := &checkpoint.Written{
		Revision: revision, LostTopics: lost, EventTimes: j.eventTimes(), SharedTables: j.SharedTables,
	}
	if j.Last.Written != nil {
		w.Producers, w.Lateness = j.Last.Written.Producers, j.Last.Written.Lateness
		// Settled and SettledTopics tell up to which checkpoint the topics have all results (see
		// settled.go). Another pipeline has other results, so it does not inherit them.
		if j.Last.Written.Revision == revision {
			w.Settled, w.SettledTopics = j.Last.LastSettled(), settledTopicsOf(j.Last)
		}
	}

	var partitions []kafka.TopicPartition
	for _, t := range j.sinkTopics() {
		if t.use.Upserts {
			t.written.Ends = make([]int64, t.Partitions)
			partitions = append(partitions, partitionsOf(t.written.Topic, t.Partitions)...)
		}
		w.Topics = append(w.Topics, t.written)
	}
	if len(partitions) == 0 {
		return w, nil
	}

	ends, err := j.Kafka.ListOffsets(ctx, partitions, kafka.Latest, kafka.ReadUncommitted)
	if err != nil {
		return nil, fmt.Errorf("find the ends of the upsert topics: %w", err)
	}
	for _, p := range partitions {
		w.Topic(p.Topic).Ends[p.Partition] = ends[p]
	}
	return w, nil
}

func partitionsOf(topic string, count int) (list []kafka.TopicPartition) {
	for p := range int32(count) {
		list = append(list, kafka.TopicPartition{Topic: topic, Partition: p})
	}
	return list
}

// Unsupported returns why no output of a job can be corrected, or "".
func Unsupported(s *settings.Settings) string {
	switch {
	case !s.ExactlyOnce():
		return "the job has the guarantee at_least_once"
	case s.Until != "" || s.Bounded:
		return "the job is a bounded run"
	case len(s.Graph.IntermediateTopics()) > 0:
		return "the job reads its own output " + s.Graph.IntermediateTopics()[0]
	}
	return ""
}

// Corrections returns an entry for each upsert topic, with the offsets from which the repair
// replaces its records. Fit later adds the end offsets. from is the savepoint, or nil for a replay
// from an empty state. Corrections does not use Kafka.
func (j *Job) Corrections(from *checkpoint.Savepoint) (list []checkpoint.Correction) {
	for _, t := range j.sinkTopics() {
		if !t.use.Upserts {
			continue
		}

		c := checkpoint.Correction{Topic: t.written.Topic, TopicID: t.ID, Skipped: Unsupported(j.Settings)}
		if c.Skipped == "" {
			c.From, c.Skipped = t.offsetsAt(from)
		}
		// If the topic was recreated since the savepoint, the correction keeps its former ID, so that
		// the topic is filled after the repair; see recreated.go.
		if from != nil {
			c.TopicID, _ = replacedID(from.Outputs, t.Topic)
		}
		// A skipped topic that was recreated since the last checkpoint has no wrong rows. In a
		// skipped correction, a non-nil From serves only as the mark of that; see NeedsRebuild.
		if _, isEmpty := replacedID(j.Last.Outputs, t.Topic); isEmpty && c.Skipped != "" {
			c.From = make([]int64, t.Partitions)
		}
		list = append(list, c)
	}
	return list
}

// offsetsAt returns the end offsets of the topic at a savepoint, or why the topic cannot be
// corrected from there. The offsets are 0 if from is nil or does not have the topic.
//
// If the encoding of the keys has changed since the savepoint, the topic may have one key in two
// encodings. A reader that decodes keys (DecodesKeys) takes them for the same key, so a tombstone
// for the old encoding would delete the right row there.
func (t *sinkTopic) offsetsAt(from *checkpoint.Savepoint) (offsets []int64, skipped string) {
	was := checkpoint.WrittenTopic{Ends: make([]int64, t.Partitions), Keys: t.written.Keys}
	named := func(o checkpoint.Topic) bool { return o.Topic == t.written.Topic }
	if from != nil && slices.ContainsFunc(from.Outputs, named) {
		if !includes(from.Outputs, t.Topic) {
			return nil, "the topic was recreated since the savepoint"
		}
		was = from.Written.Topic(t.written.Topic)
	}

	rekeyed := was.Keys != t.written.Keys || was.Rekeyed != t.written.Rekeyed
	switch {
	case len(was.Ends) == 0:
		return nil, "the savepoint lacks the offsets of the topic, as those of earlier releases do"
	case len(was.Ends) != t.Partitions, rekeyed && t.use.DecodesKeys:
		return nil, "the format or the partitions of its keys have changed, so a tombstone could delete another row"
	}
	return was.Ends, ""
}

// Fit updates the repair r at the start of an attempt, because the pipeline and its topics may have
// changed since the repair began. w has the current end offsets of the outputs.
//
// Fit sets the offsets up to which each topic is corrected, and skips a topic that was recreated or
// removed. Until the corrections begin, it also sets the cut. When they begin, it decides whether the
// job must catch up first.
func (j *Job) Fit(ctx context.Context, r *checkpoint.Repair, w *checkpoint.Written) error {
	skips, err := j.maySkipInput(ctx, r.Starts)
	if err != nil {
		return err
	}

	j.noteRecreated(r)
	for i := range r.Outputs {
		c := &r.Outputs[i]
		// If the replay may lack input, or has shown signs of reading it differently than the job did
		// (rollbackRisks), a key without a result may still be valid. It must then keep its row.
		c.Partial = c.Partial || skips || len(rollbackRisks(r)) > 0
		if c.To == nil {
			c.To = w.Topic(c.Topic).Ends
		}
		// This attempt begins to write all rows of the topic again; see checkpoint.Correction.Rewrite.
		if awaitsRewrite(*c) {
			c.RewriteTo = w.Topic(c.Topic).Ends
		}

		// The topic must still be the one that the repair began with, and have the same number of
		// partitions.
		fits := func(t checkpoint.Topic) bool {
			return t.Topic == c.Topic && !t.ID.Replaces(c.TopicID) && t.Partitions == len(c.To)
		}
		if c.Skipped == "" && (!slices.ContainsFunc(j.Outputs, fits) || j.Settings.Graph.SinkOf(c.Topic) == nil) {
			c.Skipped = "the topic was recreated or removed from the pipeline during the repair"
		}
	}

	if r.In(checkpoint.Correcting) {
		if j.mustCatchUp(ctx, r) {
			r.CatchUp = checkpoint.CatchingUp
		}
		r.Starts, r.Cut = nil, nil
		return nil
	}
	r.Cut, err = j.cut(ctx, r)
	return err
}
