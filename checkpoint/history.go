package checkpoint

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// A repair may start from a savepoint that is older than several edits and repairs. The rows in a
// topic may then come from other queries, or from topics that the pipeline no longer reads. So each
// checkpoint carries a record of those changes. A query here is the part of the pipeline that
// computes one output topic.

// History records the edits and the repairs that a later repair must know of. A History is never
// modified once it is built.
type History struct {
	// Tables has a digest of the connector options of each source that is a table.
	Tables map[string]string `json:"tables,omitempty"`
	// Mixed names the tables whose connector options have changed since they were loaded. Some of
	// their stored rows were decoded under the earlier options.
	Mixed []string `json:"mixed,omitempty"`
	// Queries has an entry for the topic of each sink.
	Queries map[string]QueryHistory `json:"queries,omitempty"`
}

// QueryHistory is the part of a History that belongs to one output topic.
type QueryHistory struct {
	// Options is a digest of the connector options of the query's sources and sinks.
	Options string `json:"options"`
	// Edited is the last checkpoint at which the topic may have had another query, or 0.
	Edited record.CheckpointID `json:"edited,omitempty"`
	// Repairs do not overlap, and are sorted.
	Repairs []RepairedSpan `json:"repairs,omitempty"`
	// FormerInputs are the streams that the results include, and that the query no longer reads.
	FormerInputs []FormerInput `json:"former_inputs,omitempty"`
}

// RepairedSpan says that a repair has replaced the results of the checkpoints after From, up to and
// including To. From is 0 for a rebuild from an empty state.
type RepairedSpan struct {
	From record.CheckpointID `json:"from"`
	To   record.CheckpointID `json:"to"`
}

// FormerInput is a topic that has stopped feeding a query.
type FormerInput struct {
	Topic string `json:"topic"`
	// Until is the last checkpoint at which the query read the topic.
	Until record.CheckpointID `json:"until"`
	// Latest is the latest time of the records that the query has read, in milliseconds.
	Latest int64 `json:"latest"`
}

// IsIn reports whether the state with the given positions includes records of the topic.
func (in FormerInput) IsIn(positions []record.Position) bool {
	return slices.ContainsFunc(positions, func(p record.Position) bool { return p.Topic == in.Topic })
}

// IsLostAfter reports whether the query went on reading the topic after checkpoint n, which has the
// given positions. A replay from n would then lack those records. The result is false if
// checkpoint n has no position in the topic, as when edits after n have added and removed it.
func (in FormerInput) IsLostAfter(n record.CheckpointID, positions []record.Position) bool {
	return in.Until > n && in.IsIn(positions)
}

// Query returns the history of an output topic, or the zero value. w may be nil.
func (w *Written) Query(topic string) QueryHistory {
	if !w.HasHistory() {
		return QueryHistory{}
	}
	return w.History.Queries[topic]
}

// HasHistory reports whether the checkpoint records a History. Those with plan versions 1 and 2 do
// not. w may be nil.
func (w *Written) HasHistory() bool { return w != nil && w.History != nil }

// ChangedAfter reports whether a query was edited or repaired at a later checkpoint than n. w may be nil.
func (w *Written) ChangedAfter(n record.CheckpointID) bool {
	if !w.HasHistory() {
		return false
	}
	for _, q := range w.History.Queries {
		if q.Edited > n || slices.ContainsFunc(q.Repairs, func(span RepairedSpan) bool { return span.To > n }) {
			return true
		}
	}
	return false
}

// RepairOf returns the repair that has replaced the results of checkpoint n, if there is one.
func (q QueryHistory) RepairOf(n record.CheckpointID) (RepairedSpan, bool) {
	for _, span := range q.Repairs {
		if span.From < n && n <= span.To {
			return span, true
		}
	}
	return RepairedSpan{}, false
}
