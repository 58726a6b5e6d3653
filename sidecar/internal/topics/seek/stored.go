package seek

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// stored holds the positions that a source had before a request moved it. Besides its offset, a
// position has a record.Clock: the partition's watermark and, for a table, the end offset of its
// initial load. The methods here decide how much of that clock survives the move.
type stored []record.Position

func (s *Seeker) stored(r Request) stored {
	return slices.DeleteFunc(slices.Clone(s.Positions), func(p record.Position) bool {
		return !r.Covers(p.Source, p.Topic)
	})
}

// of returns the old position of the partition of p. It matches the source's name or the topic,
// because the old position is in another topic if the source moves to a mirrored copy.
func (all stored) of(p record.Position) (was record.Position, found bool) {
	for _, was := range all {
		if was.Partition == p.Partition && (was.Source == p.Source || was.Topic == p.Topic) {
			return was, true
		}
	}
	return was, false
}

// inLogOf is like of, but finds the old position only if it is in the same topic as p, and that
// topic was not recreated. Only then can the two offsets be compared.
func (all stored) inLogOf(p record.Position) (was record.Position, found bool) {
	was, found = all.of(p)
	return was, found && was.Topic == p.Topic && !p.TopicID.Replaces(was.TopicID)
}

// clockAt returns the clock with which a partition continues at its new position p. The watermark
// stays as it is, because it has already closed windows in the state.
func (all stored) clockAt(p record.Position) record.Clock {
	was, found := all.of(p)
	if !found {
		return all.clockOfAdded()
	}

	clock := was.Clock
	_, sameLog := all.inLogOf(p)
	switch {
	// The table has finished its initial load. If it moves back, InitialEnd moves back with it, or
	// else the table would count as loading again.
	case was.Offset >= clock.InitialEnd:
		clock.InitialEnd = min(clock.InitialEnd, p.Offset)
	// The table is still loading, but InitialEnd is an offset in another topic. Clearing Measured
	// makes the job look up the end offset of the new topic.
	case !sameLog:
		clock.Measured, clock.InitialEnd = false, 0
	}
	return clock
}

// clockOfAdded returns the clock of a partition that the source has not read before. It starts at
// the lowest watermark of the other partitions.
func (all stored) clockOfAdded() (clock record.Clock) {
	for _, p := range all {
		if p.Clock.Timed && (!clock.Timed || p.Clock.Watermark < clock.Watermark) {
			clock = record.Clock{Timed: true, Watermark: p.Clock.Watermark, Greatest: p.Clock.Greatest}
		}
	}
	// If all other partitions have finished their initial load, this one counts as loaded too.
	clock.Measured = !slices.ContainsFunc(all, func(p record.Position) bool {
		return !p.Clock.Measured || p.Offset < p.Clock.InitialEnd
	})
	return clock
}
