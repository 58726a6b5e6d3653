package upgrade

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/verifying"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// Some results depend on the wall clock or on random values. This file tells the replay of a
// verification which delayed records the job still holds, and finds the topics that no replay repeats.

// prepareOperators sets r.operators for a replay with the settings s, up to the checkpoint last.
func (r *Rebuild) prepareOperators(ctx context.Context, s *settings.Settings, last *checkpoint.Manifest) error {
	if !r.options.Verify {
		return nil
	}

	r.operators = verifying.ByOperator{}
	entries := stored.CheckpointEntries(stored.Checkpoint{Manifest: last}, s, r.job.Catalog)
	for _, o := range s.Graph.Operators {
		r.operators[o.Name] = verifying.New(last.Groups)
		if !topology.DelaysByWallClock(s.Graph, o.Name) || r.leavesOut(o.Name) {
			continue
		}
		if err := entries.ReadDelayed(ctx, s, o.Name, r.operators[o.Name].AddHeld); err != nil {
			return err
		}
	}
	return nil
}

// whyUnrepeatable returns why no replay can give the records of a topic, or "". Only the replay shows
// whether a function uses timers.
func (r *Rebuild) whyUnrepeatable(topic string) string {
	g := r.job.Settings.Graph
	if reason := topology.WhyUnrepeatable(g, topic); reason != "" {
		return reason
	}

	upstream := topology.StreamsBefore(g, topic)
	for _, name := range slices.Sorted(maps.Keys(r.operators)) {
		if upstream[name] && r.operators[name].UsedTimers() {
			return topology.SubjectOf(g, name) + " uses timers on the wall clock, and a replay cannot tell " +
				"between which records those have fired; timers in event time can be checked"
		}
	}
	return ""
}
