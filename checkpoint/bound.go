package checkpoint

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/record"
)

// Bound is where the input of a bounded run ends. All checkpoints of the job have the same one.
type Bound struct {
	// Until is "end", or a time in the form of RFC 3339.
	Until string `json:"until"`
	// Sources has an entry for each source in the plan with which the run began.
	Sources []SourceBound `json:"sources"`
	// Offsets is the total that the run has to read: the end offset minus the start offset, summed
	// over all partitions.
	Offsets int64 `json:"offsets"`
}

// SourceBound is where one topic of a source ends.
type SourceBound struct {
	Source  string         `json:"source"`
	Topic   string         `json:"topic"`
	TopicID record.TopicID `json:"topic_id"`
	// Ends has, for each partition, the first offset that is not read.
	Ends []int64 `json:"ends"`
}

func (b *Bound) check(f *faults) {
	if b == nil {
		return
	}
	f.add(b.Until == "" || b.Offsets < 0, "bound %q with %d offsets", b.Until, b.Offsets)
	for _, s := range b.Sources {
		f.add(s.Source == "" || s.Topic == "" || len(s.Ends) == 0 || slices.Min(s.Ends) < 0,
			"bound of source %q: no name, topic or partition, or a negative offset", s.Source)
	}
}

// Completion records that all results of a bounded run are committed, and delivered to the
// destinations of its sinks.
type Completion struct {
	// Until is that of the Bound, and Revision that of the pipeline.
	Until    string `json:"until"`
	Revision string `json:"revision"`
}

func (c *Completion) validate() error {
	if c.Until == "" || c.Revision == "" {
		return errors.New("a completion needs a bound and a revision")
	}
	return nil
}

func (c *Catalog) completionFile() string { return c.job + "/bounded/completion.json" }

// Complete stores the completion of the job. It may be repeated. The record is never collected.
func (c *Catalog) Complete(ctx context.Context, done Completion) error {
	return c.writeDocument(ctx, c.completionFile(), &done)
}

// Completion returns what Complete has stored, or ErrNotFound.
func (c *Catalog) Completion(ctx context.Context) (done Completion, err error) {
	err = c.readDocument(ctx, c.completionFile(), &done)
	return done, err
}
