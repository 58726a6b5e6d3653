package sourceclock

import (
	"github.com/weirstream/weir/internal/planted"
	"github.com/weirstream/weir/internal/subscription"
	"github.com/weirstream/weir/record"
)

// storedClocks are the clocks of a checkpoint.
type storedClocks struct {
	clocks map[partitionName]record.Clock
	// lowest is the watermark of each source with event time, over all its topics.
	lowest map[string]int64
}

type partitionName struct {
	source string
	number int32
}

func newStoredClocks(positions []record.Position) storedClocks {
	s := storedClocks{clocks: map[partitionName]record.Clock{}, lowest: map[string]int64{}}
	for _, p := range positions {
		s.clocks[partitionName{p.Source, p.Partition}] = p.Clock
		name := subscription.SourceOf(p.Source)
		if low, known := s.lowest[name]; p.Clock.Timed && (!known || p.Clock.Watermark < low) {
			s.lowest[name] = p.Clock.Watermark
		}
	}
	return s
}

// of returns the clock with which a partition starts. An added partition or topic starts at the
// watermark of its source. An added source starts at the highest watermark of any source, because it
// may feed an operator that has closed windows up to there.
func (s storedClocks) of(source *source, number int32) record.Clock {
	clock := s.clocks[partitionName{source.name, number}]
	if planted.Is(planted.ForgetWatermark) {
		clock.Watermark, clock.Greatest = record.NoTime, record.NoTime
	}
	if clock.Timed && source.timed() {
		return clock
	}
	clock.Watermark, clock.Greatest = record.NoTime, record.NoTime
	if !source.timed() {
		return clock
	}
	if low, known := s.lowest[subscription.SourceOf(source.name)]; known {
		clock.Watermark, clock.Measured = low, true
		return clock
	}
	for _, low := range s.lowest {
		clock.Watermark = max(clock.Watermark, low)
	}
	return clock
}
