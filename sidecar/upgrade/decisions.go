package upgrade

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// If Kafka has deleted old input, a rebuild cannot correct every row. Its plan then has a decision
// for each output: correct it fully, only from some time on (its horizon), or not at all. This file
// puts those decisions into the request and the report, and checks that they still hold later.

// Decision says what a rebuild does to one output.
type Decision struct {
	Topic     string               `json:"topic"`
	Treatment checkpoint.Treatment `json:"treatment"`
	// Horizon is the time before which no row changes, or zero.
	Horizon time.Time `json:"horizon,omitzero"`
	// KeepsUnmatched is true if a key for which the replay computes no result keeps its row in the
	// topic, even after the horizon. The replay may merely lack the input of that key.
	KeepsUnmatched bool   `json:"keeps_keys_without_result,omitempty"`
	Reason         string `json:"reason,omitempty"`
	// NotKept says why the topic's query is replayed, and not kept, although it has not changed.
	NotKept string `json:"not_kept_because,omitempty"`
	// ToAPI is true if the topic's records go to an HTTP API.
	ToAPI bool `json:"to_api,omitempty"`
}

// adoptScope copies the decisions of a plan, which together are its scope, into the report and into
// the request. The job and the replay that this command runs ahead of it (ReplayAhead) then use the
// same decisions.
func (r *Rebuild) adoptScope(plan *repair.Rebuild) {
	r.request.Scope, r.Decisions = plan.Scope, nil
	r.StoredTables = plan.Scope.StoredTables()
	for _, topic := range r.job.Settings.Graph.Outputs(nil) {
		stored := plan.Scope.Of(topic)
		d := Decision{Topic: topic, Treatment: stored.Treatment, Reason: stored.Reason}
		if d.Treatment != checkpoint.Kept {
			d.NotKept = r.selection.Reasons[topic]
		}
		if stored.Horizon != (checkpoint.Horizon{}) {
			d.Horizon = time.UnixMilli(stored.Horizon.Time).UTC()
		}
		d.KeepsUnmatched = slices.ContainsFunc(plan.Outputs, func(c checkpoint.Correction) bool {
			return c.Topic == topic && c.Partial
		})
		d.ToAPI = slices.ContainsFunc(r.job.Settings.Graph.Delivering(), func(s *topology.SinkNode) bool {
			return s.Topic == topic && topology.DestinationOf(s).API
		})
		r.Decisions = append(r.Decisions, d)
	}
}

// decideAgain plans the rebuild once more right before a replay, because Kafka goes on deleting
// while the user reads the plan. A horizon may move. Any other change of a decision is refused.
func (r *Rebuild) decideAgain(ctx context.Context, progress Progress) error {
	// Without a scope, the rebuild computes all outputs from all input, so no horizon can move.
	if r.request.Scope == nil {
		return nil
	}
	last, err := r.job.lastCommitted(ctx)
	if err != nil {
		return err
	}
	shown := r.Decisions
	r.request.Scope = nil
	if _, err := r.check(ctx, last); err != nil {
		return err
	}

	for i, d := range r.Decisions {
		if d.Treatment != shown[i].Treatment {
			return &RefusedError{"the job is not changed, because the available input for topic " + d.Topic +
				" has changed since the plan was shown; run the command again"}
		}
		if !d.Horizon.Equal(shown[i].Horizon) {
			progress("the horizon of topic " + d.Topic + " has moved to " + d.Horizon.Format(time.RFC3339))
		}
	}
	return nil
}
