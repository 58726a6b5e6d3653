package setup

import (
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// A source that continues has its watermark in the checkpoint. A new source has none, and would
// begin with its oldest records. If it feeds windows that have closed up to 10:00, those would open
// again. So it starts at 10:00, and its earlier records are late.

// StoredWatermarks returns the watermark of each source with event time in a checkpoint, which is
// the lowest of its topics and partitions.
func StoredWatermarks(positions []record.Position) map[string]int64 {
	lowest := map[string]int64{}
	for _, p := range positions {
		name := subscription.SourceOf(p.Source)
		if low, known := lowest[name]; p.Clock.Timed && (!known || p.Clock.Watermark < low) {
			lowest[name] = p.Clock.Watermark
		}
	}
	return lowest
}

// AfterKafkaTime is a special value in the result of StartingWatermarks, and not a real time. It
// marks a source that gains event time while operators have stored its Kafka timestamps. The clock
// of that source continues from those timestamps.
const AfterKafkaTime = record.EndOfTime - 1

// StartingWatermarks returns the watermarks at which sources of the new plan b must start, by name.
// positions are the source positions in the checkpoint. The result is never nil.
//
// A source without a stored watermark may feed an operator that continues with its state. That
// operator may have closed windows up to the watermark of any source that fed it before, so the
// source starts at the highest of those. If it feeds only new operators, it is left out, and starts
// as in a new job.
//
// A source that loses its event time starts at record.NoTime, although it has a stored watermark.
func StartingWatermarks(
	b *blueprint.Blueprint, transitions decision.List, positions []record.Position,
) map[string]int64 {
	stored, starting := StoredWatermarks(positions), map[string]int64{}
	for _, t := range transitions {
		// reached is the latest time up to which this step may have closed windows. ResumeClocks
		// lists the sources that have fed its stored state.
		reached := record.NoTime
		for _, name := range action.Get[action.ResumeClocks](t.Actions).Sources {
			if watermark, timed := stored[name]; timed {
				reached = max(reached, watermark)
			}
		}
		if !t.Continues() || reached == record.NoTime {
			continue
		}
		for _, name := range inspect.SourcesOf(b, t.To) {
			_, resumes := stored[name]
			// A new source that feeds several steps starts at the highest of their times.
			if other, known := starting[name]; !resumes && (!known || other < reached) {
				starting[name] = reached
			}
		}
	}
	addChangedClocks(starting, stored, transitions)
	return starting
}

// addChangedClocks adds the sources that gain or lose event time to the map starting. One that
// loses it starts without a watermark. One that gains it gets AfterKafkaTime, if a step that
// continues asks for that and the source has no stored watermark.
func addChangedClocks(starting, stored map[string]int64, transitions decision.List) {
	for _, t := range transitions {
		for _, name := range action.Get[action.ResetClocks](t.Actions).Sources {
			starting[name] = record.NoTime
		}
		for _, name := range action.Get[action.ResumeClocks](t.Actions).FromKafkaTime {
			if _, resumes := stored[name]; t.Continues() && !resumes {
				starting[name] = AfterKafkaTime
			}
		}
	}
}
