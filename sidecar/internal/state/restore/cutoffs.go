package restore

import (
	"context"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/cutoff"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/sidecar/internal/topics/unread"
)

// newWindowSources returns the sources that feed an operator with windows and without stored state.
func (a *attempt) newWindowSources() map[string]bool {
	sources := map[string]bool{}
	a.graph().Cutoffs(a.point.Transitions, func(source string) cutoff.Cutoff {
		sources[source] = true
		return cutoff.None()
	})
	return sources
}

// placeCutoffs sets Point.Cutoffs.
func (a *attempt) placeCutoffs(ctx context.Context) error {
	a.point.Cutoffs = a.graph().Cutoffs(a.point.Transitions, func(source string) cutoff.Cutoff {
		return a.cutoffOf(ctx, source)
	})
	a.warnOfPartialState()
	return context.Cause(ctx)
}

// warnOfPartialState names the operators whose results a later start changes without a cutoff.
func (a *attempt) warnOfPartialState() {
	graph := a.Settings.Graph
	resuming := inputs.Resuming(graph, a.point.Base.Positions)

	for _, s := range graph.Sources {
		earliest := s.Start.Group == "" && s.Start.Ago <= 0 && inputs.StartOf(s.Start) == consumer.StartEarliest
		if earliest || resuming[s.Name] {
			continue
		}

		if operators := graph.WithoutCutoff(s.Name); len(operators) > 0 {
			a.Settings.Logger.Warn("operators with state lack any records before the start of a source, so their "+
				"results may be partial; to include those records, run weir rebuild with an earlier start",
				"source", s.Name, "start", duration.Shorten(s.Start.String()), "operators", operators)
		}
	}
}

// cutoffOf returns where the records of a source are incomplete for an operator that starts empty.
// An error does not stop the job, because its start may have been chosen to skip unreadable records.
func (a *attempt) cutoffOf(ctx context.Context, source string) cutoff.Cutoff {
	if c, known := a.storedCutoff(source); known {
		return c
	}

	c, err := a.sampleCutoff(ctx, source)
	if err != nil && ctx.Err() == nil {
		a.Settings.Logger.Warn("cannot read the records at the start of a source; its first windows may be partial",
			"source", source, "error", err)
		c.Missed = max(c.Missed, time.Now().UnixMilli())
	}

	if inputs.Resuming(a.Settings.Graph, a.point.Base.Positions)[source] { // the job has read those records
		c = c.WithoutSkipping()
	}

	if repair.HidesPartialRows(a.repair.scope, source) {
		c.Missed = cutoff.None().Missed
	}

	if c.Skipped != cutoff.None().Skipped {
		a.Settings.Logger.Info("windows that could hold records from before the start of a source are incomplete",
			"source", source, "last_skipped_event_time", time.UnixMilli(c.Skipped).UTC())
	}
	return c
}

// storedCutoff returns the cutoff of a source whose event times the checkpoint has.
func (a *attempt) storedCutoff(source string) (c cutoff.Cutoff, known bool) {
	c = cutoff.None()
	for _, p := range a.point.Base.Positions {
		if p.Clock.Timed && subscription.SourceOf(p.Source) == source && inputs.Continues(a.Settings.Graph, p) {
			c.Missed = max(c.Missed, p.Clock.Greatest)
		}
	}
	return c, c != cutoff.None()
}

// sampleCutoff reads the cutoff of a source from its topics. After an error it returns what it has.
func (a *attempt) sampleCutoff(ctx context.Context, source string) (cutoff.Cutoff, error) {
	all := cutoff.None()
	client, err := scan.Open(ctx, a.Settings.Kafka)
	if err != nil {
		return all, err
	}
	defer client.Close()

	starts := a.point.StartPositions()
	for i, s := range a.plan.Sources {
		if subscription.SourceOf(s.Name) != source || s.Topic == "" || !s.Time.IsEventTime() {
			continue
		}

		in := unread.Input{Plan: a.plan, Source: i, Starts: starts, Ends: a.point.Ends[s.Name]}
		c, err := unread.Cutoff(ctx, client, in)
		all = all.Merge(c)
		if err != nil {
			return all, err
		}
	}
	return all, nil
}
