package inflight

import (
	"errors"
	"maps"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// An in-flight record can sometimes be replaced by reading its input record again; see reread.go.
// The stored plan tells whether that is safe, but a record can outlive the plan that has made it:
//
//	1. An UNNEST makes three records of offset 40. Two are done, and one waits for a service.
//	2. An edit removes the UNNEST. The waiting record still fits, and goes on waiting.
//	3. A second edit sees no UNNEST. It would read offset 40 again, and repeat finished work.
//
// So the first edit stores a floor: the offset of a partition below which no record may be read
// again.

var errEarlierEdit = errors.New("an earlier edit has changed their path or their topic while they waited")

// KeepFloors gives the plan the stored floors. It raises those of a source to its offsets in
// positions if the next edit could wrongly read its waiting records again.
//
// kept has the destinations whose records stay in flight. Without any, no floor is needed. skips is
// true if the job may continue on a Kafka log that was replaced. The offsets of the waiting records
// then belong to other records, as they do after a change of the source's topic, so the floors are
// raised in both cases.
func (r *Rereading) KeepFloors(kept []string, positions []record.Position, skips bool) {
	if len(kept) == 0 {
		return
	}

	floors := blueprint.Floors{}
	for source, offsets := range blueprint.FloorsOf(r.before) {
		floors[source] = maps.Clone(offsets)
	}

	// later judges as the next edit would, which knows only the edited pipeline.
	later := NewRereading(r.plan, r.edited, nil)
	for i := range r.plan.Sources {
		// The stored plan forbids reading these records again, and the edited plan would not show
		// that.
		hidesObstacle := func(destination string) bool {
			at := waitingAt{destination, int32(i)}
			return !r.allows(at) && later.allows(at)
		}
		source := &r.plan.Sources[i]
		hadOtherTopic := func(p record.Position) bool { return p.Source == source.Name && p.Topic != source.Topic }
		if skips || slices.ContainsFunc(positions, hadOtherTopic) || slices.ContainsFunc(kept, hidesObstacle) {
			raiseFloors(floors, source.Name, positions)
		}
	}
	if len(floors) > 0 {
		r.plan.SetFloors(floors)
	}
}

// allows reports whether the paths permit reading the records of at again. at names a stored
// destination and a source. The floors do not count here.
func (r *Rereading) allows(at waitingAt) bool {
	_, obstacle := r.address(at)
	return obstacle == nil
}

// raiseFloors raises the floor of each partition of a source to its offset in positions.
func raiseFloors(floors blueprint.Floors, source string, positions []record.Position) {
	if floors[source] == nil {
		floors[source] = map[int32]int64{}
	}
	for _, p := range positions {
		if p.Source == source {
			floors[source][p.Partition] = max(floors[source][p.Partition], p.Offset)
		}
	}
}

// isBelowFloor reports whether a stored floor forbids reading the input record of waiting again.
func (r *Rereading) isBelowFloor(waiting *record.Record) bool {
	floor, found := blueprint.FloorsOf(r.before)[r.plan.Sources[waiting.Source].Name][waiting.Partition]
	return found && waiting.Offset < floor
}
