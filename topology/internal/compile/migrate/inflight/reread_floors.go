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
//	2. An edit removes the UNNEST. The call can still take the waiting record, so it goes on waiting.
//	3. A second edit sees no UNNEST. It would read offset 40 again, and repeat finished work.
//
// So the first edit stores a floor: the offset of a partition below which no record may be read
// again.

var errEarlierEdit = errors.New("an earlier edit has changed their path or their topic while they waited")

// KeepFloors copies the floors of the stored plan to the new plan. If the next edit could wrongly
// read the waiting records of a source again, KeepFloors also raises the floors of that source to
// the offsets in positions, which the job had reached at the checkpoint.
//
// kept lists the destinations whose records stay in flight. If it is empty, no floor is needed.
//
// The floors are also raised if the offsets of the waiting records may now point to other records
// in Kafka. That is so if the source reads another topic now, or if skips is true. The caller sets
// skips after --seek or --accept-loss, which let the job continue in a recreated topic, for example.
func (r *Rereading) KeepFloors(kept []string, positions []record.Position, skips bool) {
	if len(kept) == 0 {
		return
	}

	floors := blueprint.Floors{}
	for source, offsets := range r.before.Floors() {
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

// allows reports whether a comparison of the stored pipeline with the edited one shows that it is
// safe to read the input again. It judges the records that came from at.source and wait for
// at.destination. It ignores the floors, which isBelowFloor checks.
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
	floor, found := r.before.Floors()[r.plan.Sources[waiting.Source].Name][waiting.Partition]
	return found && waiting.Offset < floor
}
