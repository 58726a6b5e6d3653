package checkpoint

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// weir verify compares the records of an append topic with a replay. No later record replaces an
// earlier one there, so it must know exactly which records the present query has written up to a
// checkpoint, and for which input.

// Appended describes the topic of a sink that is no upsert topic.
type Appended struct {
	Topic string `json:"topic"`
	// Ends is as in WrittenTopic.
	Ends  []int64    `json:"ends"`
	Start QueryStart `json:"start"`
	// Rewound is true if the job has gone back in its input since Start, and so has written results
	// a second time.
	Rewound bool `json:"rewound,omitempty"`
}

// QueryStart tells where the results of a topic's present query begin. It is never modified.
type QueryStart struct {
	// Checkpoint is the last one before the query, and Time is when its first attempt began.
	Checkpoint record.CheckpointID `json:"checkpoint,omitempty"`
	Time       time.Time           `json:"time,omitzero"`
	// From has the end offsets of the topic at that time. A partition without an entry was empty.
	From []int64 `json:"from,omitempty"`
	// Skipped is the input for which the query has written no results.
	Skipped []SkippedInput `json:"skipped,omitempty"`
	// Horizon, unless it is 0, is the time before which a rebuild has left the results out.
	Horizon int64 `json:"horizon,omitempty"`
	// Edited is true if the query has taken over from another one, or from a savepoint. Its state may
	// then differ from that of a replay. Continued adds that it began with the state of Checkpoint.
	Edited    bool `json:"edited,omitempty"`
	Continued bool `json:"continued,omitempty"`
	// Unsettled is true if some results of the skipped input may have been on their way.
	Unsettled bool `json:"unsettled,omitempty"`
}

// SkippedInput is the beginning of an input topic.
type SkippedInput struct {
	// Source is the name in the plan.
	Source string `json:"source"`
	Topic  string `json:"topic"`
	// Ends has the first offset after it in each partition. Latest is the latest time of its records.
	Ends   []int64 `json:"ends"`
	Latest int64   `json:"latest"`
}

// FindAppended returns the entry of a topic, or nil.
func FindAppended(list []Appended, topic string) *Appended {
	if i := slices.IndexFunc(list, func(a Appended) bool { return a.Topic == topic }); i >= 0 {
		return &list[i]
	}
	return nil
}

// AppendedTo returns the description of an append topic, or nil. w may be nil.
func (w *Written) AppendedTo(topic string) *Appended {
	if w == nil {
		return nil
	}
	return FindAppended(w.Appended, topic)
}

func (m *Manifest) unpackAppended() error {
	if m.Written == nil {
		return nil
	}
	return m.cutSupplement(appendedOperator, &m.Written.Appended)
}
