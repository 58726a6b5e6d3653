package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// StoredWatermarks returns the watermark of each source with event time in a checkpoint, which is the
// lowest of its topics and partitions.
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

// AfterKafkaTime stands in StartingWatermarks for a source that gains event time while operators have
// stored its Kafka timestamps. Its clock continues from those.
const AfterKafkaTime = record.EndOfTime - 1

// StartingWatermarks returns the watermark at which each source of b must start that has none in the
// stored positions. Such a source may feed an operator that continues with its state, and that
// operator may have closed windows up to the watermark of any source that fed it before. A source
// that feeds only new operators is left out: it starts as in a new job. One that loses its event time
// before a TTL starts at record.NoTime. The result is never nil.
func StartingWatermarks(
	b *blueprint.Blueprint, transitions []Transition, positions []record.Position,
) map[string]int64 {
	stored, starting := StoredWatermarks(positions), map[string]int64{}
	for _, t := range transitions {
		reached := record.NoTime
		for _, name := range t.storedSources {
			if watermark, timed := stored[name]; timed {
				reached = max(reached, watermark)
			}
		}
		if !t.continues || reached == record.NoTime {
			continue
		}
		for _, name := range sourcesOf(b, t.To) {
			_, resumes := stored[name]
			if other, known := starting[name]; !resumes && (!known || other < reached) {
				starting[name] = reached
			}
		}
	}
	addChangedClocks(starting, stored, transitions)
	return starting
}

// addChangedClocks adds the sources that gain or lose event time to starting.
func addChangedClocks(starting, stored map[string]int64, transitions []Transition) {
	for _, t := range transitions {
		for _, name := range t.lostClocks {
			starting[name] = record.NoTime
		}
		for _, name := range t.handedOver {
			if _, resumes := stored[name]; t.continues && !resumes {
				starting[name] = AfterKafkaTime
			}
		}
	}
}

// noteStoredSources sets the lists of sources in each Transition, and its cutoff.
func noteStoredSources(before, now *blueprint.Blueprint, list []Transition) {
	for _, t := range continuing(list) {
		t.storedSources = sourcesOf(before, t.From)
		if is := now.Operator(t.To); hasTTL(now, is) || comparesTimes(now, is) {
			t.handedOver = slices.DeleteFunc(slices.Clone(t.storedSources), func(s string) bool { return !handsOver(now, s) })
		}
		t.cutoff = before.Cutoffs[t.From]
	}

	for i := range list { // a new step sorts by the clocks of its sources too
		if is := now.Operator(list[i].To); is != nil && (hasTTL(now, is) || comparesTimes(now, is)) {
			list[i].lostClocks = slices.DeleteFunc(sourcesOf(now, is.Name), func(s string) bool {
				had, _ := blueprint.HadEventTime(before, s)
				return !had || !jumpsToKafkaTime(before, now, s)
			})
		}
	}
}

// sourcesOf returns the sources whose records reach an operator.
func sourcesOf(b *blueprint.Blueprint, operator string) []string {
	return blueprint.Skipping(b, []string{operator}, func(*blueprint.OperatorBlueprint) bool { return true })
}
