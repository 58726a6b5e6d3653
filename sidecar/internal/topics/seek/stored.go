package seek

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// stored are the positions of a source before a request.
type stored []record.Position

func (s *Seeker) stored(r Request) stored {
	return slices.DeleteFunc(slices.Clone(s.Positions), func(p record.Position) bool {
		return !r.Covers(p.Source, p.Topic)
	})
}

// of returns the position that p replaces. It may be in another topic.
func (all stored) of(p record.Position) (was record.Position, found bool) {
	for _, was := range all {
		if was.Partition == p.Partition && (was.Source == p.Source || was.Topic == p.Topic) {
			return was, true
		}
	}
	return was, false
}

// inLogOf returns the position whose offset can be compared with that of p.
func (all stored) inLogOf(p record.Position) (was record.Position, found bool) {
	was, found = all.of(p)
	return was, found && was.Topic == p.Topic && !p.TopicID.Replaces(was.TopicID)
}

// clockAt returns the clock with which a partition continues at p. Watermarks stay, because the
// state has closed its windows by them.
func (all stored) clockAt(p record.Position) record.Clock {
	was, found := all.of(p)
	if !found {
		return all.clockOfAdded()
	}

	clock := was.Clock
	_, sameLog := all.inLogOf(p)
	switch {
	case was.Offset >= clock.InitialEnd: // a loaded table stays loaded
		clock.InitialEnd = min(clock.InitialEnd, p.Offset)
	case !sameLog:
		clock.Measured, clock.InitialEnd = false, 0
	}
	return clock
}

// clockOfAdded returns the clock of a new partition, which starts at the watermark of its source.
func (all stored) clockOfAdded() (clock record.Clock) {
	for _, p := range all {
		if p.Clock.Timed && (!clock.Timed || p.Clock.Watermark < clock.Watermark) {
			clock = record.Clock{Timed: true, Watermark: p.Clock.Watermark, Greatest: p.Clock.Greatest}
		}
	}
	clock.Measured = !slices.ContainsFunc(all, func(p record.Position) bool {
		return !p.Clock.Measured || p.Offset < p.Clock.InitialEnd
	})
	return clock
}
