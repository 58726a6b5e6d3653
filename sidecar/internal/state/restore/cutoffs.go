package restore

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// If a source starts at 10:20, the hourly window from 10:00 lacks the first records, and its count
// would be too low. A cutoff holds the latest event time of such missing records, so that an
// operator can recognize the incomplete windows. This file takes that time from the checkpoint if
// the job has read the source before, and otherwise from the records around the start.

// cutoffFinder finds the windows whose input is incomplete.
type cutoffFinder struct {
	settings *settings.Settings
	plan     *topology.Plan
	// scope says what the rebuild that the attempt begins may change. It is nil without one.
	scope *checkpoint.Scope
	// positions are the offsets in the restored state. starts has the same offsets, and also those
	// at which new sources begin; see Point.StartPositions.
	positions, starts []record.Position
	// ends has, by source, the offset of each partition at which a job with --until stops reading.
	// It is nil in other jobs.
	ends map[string][]int64
}

// find returns the cutoffs of the operators, given their transitions in list.
func (f cutoffFinder) find(ctx context.Context, list []topology.Transition) (cutoff.ByOperator, error) {
	var failed error
	resuming := inputs.Resuming(f.settings.Graph, f.positions)
	cutoffs := graphOf(f.settings, f.plan).Cutoffs(list, func(source string) cutoff.Cutoff {
		// A rebuild has its horizons for the windows that lack input.
		if !resuming[source] || f.scope != nil {
			return f.cutoffOf(ctx, source)
		}
		c, err := f.editCutoff(ctx, source)
		failed = cmp.Or(failed, err)
		return c
	})
	f.warnOfPartialState()
	return cutoffs, cmp.Or(context.Cause(ctx), failed)
}

// editCutoff returns the cutoff of a source that continues, for windows that an edit adds. They skip
// each period of which the job has already read a record.
func (f cutoffFinder) editCutoff(ctx context.Context, source string) (cutoff.Cutoff, error) {
	if c, known := f.storedCutoff(source); known {
		c.Skipped = c.Missed
		return c, nil
	}

	// The source gains event time with the window. Missed covers the records that Kafka has deleted
	// since the job read them. A time in the future must not keep all windows from being written.
	c, err := f.sampleCutoff(ctx, source)
	if err != nil {
		return c, fmt.Errorf("reading the last records of source %s, to find the first whole window: %w", source, err)
	}
	c.Skipped = max(c.Skipped, min(c.Missed, time.Now().UnixMilli()))
	return c, nil
}

// warnOfPartialState warns of each new source that does not start at its earliest offsets, if it
// feeds operators that have state but no cutoff. Nothing marks their results as incomplete.
func (f cutoffFinder) warnOfPartialState() {
	graph := f.settings.Graph
	resuming := inputs.Resuming(graph, f.positions)

	for _, s := range graph.Sources {
		earliest := s.Start.Group == "" && s.Start.Ago <= 0 && inputs.StartOf(s.Start) == consumer.StartEarliest
		if earliest || resuming[s.Name] {
			continue
		}

		if operators := graph.WithoutCutoff(s.Name); len(operators) > 0 {
			f.settings.Logger.Warn("operators with state lack any records before the start of a source, so their "+
				"results may be partial; to include those records, run weir rebuild with an earlier start",
				"source", s.Name, "start", duration.Shorten(s.Start.String()), "operators", operators)
		}
	}
}

// cutoffOf returns where the records of a new source, or of any in a rebuild, are incomplete.
// In the result, windows up to Skipped are not written, and windows up to Missed are only reported
// as incomplete; see package cutoff.
//
// An error does not stop the job, because the source's start may have been chosen to skip
// unreadable records. The cutoff is then unknown, so all windows up to the present time are
// reported as incomplete.
func (f cutoffFinder) cutoffOf(ctx context.Context, source string) cutoff.Cutoff {
	if c, known := f.storedCutoff(source); known {
		return c
	}

	c, err := f.sampleCutoff(ctx, source)
	if err != nil && ctx.Err() == nil {
		f.settings.Logger.Warn("cannot read the records at the start of a source; its first windows may be partial",
			"source", source, "error", err)
		c.Missed = max(c.Missed, time.Now().UnixMilli())
	}

	// A rebuild from a savepoint continues the source. The records before its offsets were not skipped
	// by its start: the job has read them. As in storedCutoff, their windows are then only reported.
	if inputs.Resuming(f.settings.Graph, f.positions)[source] {
		c = c.WithoutSkipping()
	}

	// The rebuild keeps the incomplete windows out of all outputs, so there is nothing to report.
	if repair.HidesPartialRows(f.scope, source) {
		c.Missed = cutoff.None().Missed
	}

	if c.Skipped != cutoff.None().Skipped {
		f.settings.Logger.Info("windows that could hold records from before the start of a source are incomplete",
			"source", source, "last_skipped_event_time", time.UnixMilli(c.Skipped).UTC())
	}
	return c
}

// storedCutoff returns the cutoff of a source that the job has read before. An operator that starts
// empty has missed all records up to the greatest event time in the stored positions. known is
// false if no position in the source's present topics has an event time.
func (f cutoffFinder) storedCutoff(source string) (c cutoff.Cutoff, known bool) {
	c = cutoff.None()
	for _, p := range f.positions {
		if p.Clock.Timed && subscription.SourceOf(p.Source) == source && inputs.Continues(f.settings.Graph, p) {
			c.Missed = max(c.Missed, p.Clock.Greatest)
		}
	}
	return c, c != cutoff.None()
}

// sampleCutoff reads the cutoff of a source from its topics. After an error it returns what it has.
func (f cutoffFinder) sampleCutoff(ctx context.Context, source string) (cutoff.Cutoff, error) {
	all := cutoff.None()
	client, err := scan.Open(ctx, f.settings.Kafka)
	if err != nil {
		return all, err
	}
	defer client.Close()

	for i, s := range f.plan.Sources {
		// The plan has an entry for each topic of the source. A file, or a topic without event
		// time, has no times to sample.
		if subscription.SourceOf(s.Name) != source || s.Topic == "" || !s.Time.IsEventTime() {
			continue
		}

		in := inputs.Part{Plan: f.plan, Source: i, Starts: f.starts, Ends: f.ends[s.Name]}
		c, err := inputs.Cutoff(ctx, client, in)
		all = all.Merge(c)
		if err != nil {
			return all, err
		}
	}
	return all, nil
}
