package ahead

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// A replay beside the job writes no topics. This file takes its results instead. For a dry run, it
// counts the rows that a rebuild would change, add and delete, and keeps a few examples of each.

// examplesPerKind limits the examples of changed, of added and of deleted rows in one topic.
const examplesPerKind = 3

// Difference is what a rebuild would write to one topic.
type Difference struct {
	Topic   string `json:"topic"`
	Changed int64  `json:"changed"`
	Added   int64  `json:"added"`
	Deleted int64  `json:"deleted"`
	// Shortfalls say why rows might stay wrong.
	Shortfalls []string  `json:"shortfalls,omitempty"`
	Examples   []Example `json:"examples,omitempty"`
	// Notes say what a verification has left out of its comparison.
	Notes []string `json:"-"`
	// Doubts say why the counted rows need not be wrong. Only weir verify sets them.
	Doubts []verification.Doubt `json:"-"`
	// Compared is true if the replay was compared with the rows of the topic.
	Compared bool `json:"-"`
	// LateBy is 0 unless the query has left out late records. It is then a value of --count-late that
	// counts them. Only weir verify sets it.
	LateBy time.Duration `json:"-"`
	// Reloads are the tables of the query that a verification has reloaded. Unproven, unless it is
	// empty, says why the rows that they have lost need not be gone.
	Reloads  []string `json:"-"`
	Unproven string   `json:"-"`
	// Appended replaces the counts if a verification has compared an append topic. It has an example,
	// without the texts, for each of Examples.
	Appended *verification.Output `json:"-"`
}

// Example is one row of a Difference.
type Example struct {
	// Former is the last record that the topic has for the key, or nil. Correction is the record
	// that a rebuild would append for that key.
	Former     *scan.Record `json:"-"`
	Correction *scan.Record `json:"-"`
	// The caller of Compare decodes the records into these fields. A missing row stays nil.
	Key    string  `json:"key"`
	Before *string `json:"before"`
	After  *string `json:"after"`
}

// NewTopicError means that the history has results which only the job can write.
type NewTopicError struct{ Topic string }

// Error names the topic.
func (e *NewTopicError) Error() string {
	return "only the job can write the history to the new topic " + e.Topic
}

// OperatorDecides reports that another try cannot fix the error.
func (e *NewTopicError) OperatorDecides() bool { return true }

// outputs receives the results of a replay in place of Kafka. It implements worker.Bystander.
type outputs struct {
	dryRun bool
	// appends is Options.Appends, and sources are those of the round's plan.
	appends map[string]Expect
	sources []topology.Source
	// mu guards topics, suspects and unsteady during a round.
	mu     sync.Mutex
	topics map[string]*Difference
	// suspects has the keys that may only seem to differ. It is nil unless the replay verifies.
	suspects *keySets
	// unsteady has the topics whose changed rows are counted only after a second comparison.
	unsteady map[string]*unsteadyTopic
	// late describes the records that the replay has found late. mu guards it too.
	late Late
}

// Late describes the records that a replay has left out as late.
type Late struct {
	// Steps have found such records.
	Steps []string
	// Delay is a watermark delay that covers the records which were out of order.
	Delay time.Duration
}

// Late implements worker.Bystander.
func (o *outputs) Late(steps []string, delay time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.late.Steps = slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.late.Steps, steps))))
	o.late.Delay = max(o.late.Delay, delay)
}

// Late returns what the rounds so far have found late.
func (r *Replay) Late() Late { return r.outputs.late }

func (o *outputs) of(topic string) *Difference {
	if o.topics[topic] == nil {
		o.topics[topic] = &Difference{Topic: topic}
	}
	return o.topics[topic]
}

// Append implements worker.Bystander. It is called for the records that the job would append to a
// new topic while replaying. A dry run counts them as added. Any other replay fails, because only
// the job can write them. A verification also gets the records of the append topics that it compares.
func (o *outputs) Append(topic string, records []record.Record) error {
	if expect := o.appends[topic]; expect != nil {
		return expect(o.sources, records)
	}
	if !o.dryRun {
		return &NewTopicError{topic}
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	o.of(topic).Added += int64(len(records))
	return nil
}

// Correct implements worker.Bystander. It counts a correction as a deleted, changed or added row,
// and keeps the first few of each kind as examples. hasRow is true if the topic has a row for the
// key. r.Group is the partition of the correction.
func (o *outputs) Correct(topic string, r *record.Record, hasRow bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	// A rebuild repeats a tombstone that retention may have deleted, but no row is wrong then.
	if o.suspects != nil && !hasRow && r.Value == nil {
		return
	}
	if t := o.unsteady[topic]; t != nil && hasRow && r.Value != nil {
		t.putAside(r)
		return
	}
	o.count(topic, r, hasRow)
}

// count is the part of Correct that adds to the Difference. During a round, the caller holds o.mu.
func (o *outputs) count(topic string, r *record.Record, hasRow bool) {
	d := o.of(topic)
	count := &d.Added
	if r.Value == nil {
		count = &d.Deleted
	} else if hasRow {
		count = &d.Changed
	}

	if o.suspects != nil && (!hasRow || o.suspects.isUnsettled(topic)) {
		o.suspects.add(topic, r.Key, count)
	}

	*count++
	if *count <= examplesPerKind {
		kept := &scan.Record{Partition: int32(r.Group), Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
		for _, h := range r.Headers {
			kept.Headers = append(kept.Headers, scan.Header{Key: string(h.Key), Value: bytes.Clone(h.Value)})
		}
		d.Examples = append(d.Examples, Example{Correction: kept})
	}
}

// Compare returns the corrections that a rebuild after the given checkpoint would write, for each
// output topic. It runs one more round, in the correcting phase. CatchUp must have succeeded with
// the same checkpoint.
func (r *Replay) Compare(ctx context.Context, last *checkpoint.Manifest) (list []Difference, err error) {
	at, replayed, err := r.resolve(ctx, last)
	if err != nil {
		return nil, err
	}
	// replayed is the last checkpoint of CatchUp, and so not nil. This round only compares that state,
	// so its input must end where the replay has ended, and not at a cut that resolve has found anew.
	at.Repair.Phase, at.Repair.Cut = checkpoint.Correcting, replayed.Repair.Cut
	at.Ends = repair.Ends(at.Repair.Cut)
	outcome, err := r.run(ctx, at)
	if err != nil {
		return nil, err
	}

	for _, c := range outcome.Outputs {
		d := r.outputs.of(c.Topic)
		d.Shortfalls, d.Compared = repair.Shortfalls(&c), c.Skipped == "" && !c.Denied
		if err := r.compareUnsteady(ctx, &c, last, d); err != nil {
			return nil, fmt.Errorf("comparing the columns of topic %s: %w", c.Topic, err)
		}
		if err := r.dropReplaced(ctx, &c, d); err != nil {
			return nil, fmt.Errorf("reading the newest records of topic %s: %w", c.Topic, err)
		}
		if err := r.findFormerRows(ctx, &c, d.Examples); err != nil {
			return nil, fmt.Errorf("reading examples from topic %s: %w", c.Topic, err)
		}
		slices.SortFunc(d.Examples, func(a, b Example) int { return bytes.Compare(a.Correction.Key, b.Correction.Key) })
	}
	for _, topic := range r.env.Settings.Graph.Outputs(nil) {
		list = append(list, *r.outputs.of(topic))
	}
	return list, nil
}

// findFormerRows finds the row that the topic has now for each example. It reads their partitions
// again, because a corrector keeps only digests.
func (r *Replay) findFormerRows(ctx context.Context, c *checkpoint.Correction, examples []Example) error {
	client, err := scan.Open(ctx, r.env.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()

	spans := make([]scan.Span, len(c.To))
	for _, e := range examples {
		spans[e.Correction.Partition].To = c.To[e.Correction.Partition]
	}
	return client.Each(ctx, &scan.Topic{Name: c.Topic, ID: c.TopicID}, spans, func(row *scan.Record) error {
		for i, e := range examples {
			if row.Partition == e.Correction.Partition && bytes.Equal(row.Key, e.Correction.Key) {
				examples[i].Former = row
			}
		}
		return nil
	})
}
