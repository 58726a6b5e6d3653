package restore

import (
	"context"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// A repair may keep some outputs as they are, because their queries have not changed. Their steps
// take no part in the replay. When the replay has ended, this file combines the two: the kept steps
// get their state from before the repair, and the others get the state of the replay.

// mergesKeptState reports whether an attempt is the first after a replay that has kept outputs.
// last is the state of the repair in the restored checkpoint, and next is its state in the new
// attempt.
func mergesKeptState(last, next *checkpoint.Repair) bool {
	return last.KeptState().Name != "" && len(last.Kept) > 0 && next.In(checkpoint.Correcting)
}

// mergedState combines a replay with the checkpoint from before its repair.
type mergedState struct {
	states      []record.StateHandle
	positions   []record.Position
	marks       readmark.List
	transitions []topology.Transition
}

// mergeKeptState gives the kept steps their state from before the repair, and all others that of
// the replay. continuing has the settings with the graph that fits the stored state; see
// stored.Continuing. If the attempt ends before its first commit, the next one merges again.
func (m migration) mergeKeptState(
	ctx context.Context, replayed stored.Checkpoint, continuing *settings.Settings,
) (mergedState, error) {
	// before is the manifest from before the repair, with the checkpoint number of the replay. The
	// division d lists the kept topics, and the sources and operators that feed them.
	before, err := inPlaceOf(ctx, m.catalog, replayed.Manifest, replayed.Repair.KeptState())
	if err != nil {
		return mergedState{}, err
	}
	former, d := stored.Checkpoint{Manifest: before}, repair.DivisionOf(replayed.Repair)
	kept, err := repair.KeptTransitions(continuing, before, d)
	if err != nil {
		return mergedState{}, err
	}
	others, err := replayedTransitions(continuing, replayed, d)
	if err != nil {
		return mergedState{}, err
	}

	m.settings.Logger.Info("restoring the state of the outputs that the repair keeps", "topics", d.Topics)
	keptState, err := m.ofCheckpoint(ctx, former, kept)
	if err != nil {
		return mergedState{}, err
	}
	otherState, err := m.ofCheckpoint(ctx, replayed, others)
	if err != nil {
		return mergedState{}, err
	}

	list := slices.Concat(kept, others)
	// Each ofCheckpoint has told the plan the key forms and the lacking fields of its own steps
	// only (see keepForms). Set them again for all steps together.
	m.plan.KeepKeyForms(list)
	m.plan.KeepLacking(list, func(step string) bool { return former.Holds(step) || replayed.Holds(step) })
	return mergedState{
		states: slices.Concat(keptState, otherState), transitions: list,
		positions: mergePositions(before, replayed.Manifest, d), marks: mergeMarks(former, replayed, d),
	}, nil
}

// replayedTransitions tells what becomes of the steps that continue from the replay.
func replayedTransitions(
	continuing *settings.Settings, replayed stored.Checkpoint, d topology.Division,
) ([]topology.Transition, error) {
	s := *continuing
	_, others := topology.DividedGraphs(s.Graph, d)
	s.UseVariant(others)
	list, err := stored.Transitions(&s, replayed)
	_, list = d.Split(list)
	return list, err
}

// mergePositions returns the positions at which the job continues after a replay that has kept some
// outputs. former is the checkpoint from before the repair.
//
// A source that feeds kept steps gets its position from former, to match their state. A position
// includes a clock, with the partition's watermark and its greatest event time. The replay's
// position is no substitute: the replay may have started beyond the former offsets, and so may
// never have seen those event times. All other sources continue from the replay.
//
// Both manifests have a Written. A repair needs transactions, and it keeps no output if the
// checkpoint before it lacks that part (whyNoRebuild in package repair).
func mergePositions(former, replayed *checkpoint.Manifest, d topology.Division) []record.Position {
	type place struct {
		source, topic string
		partition     int32
	}
	placeOf := func(p record.Position) place { return place{subscription.SourceOf(p.Source), p.Topic, p.Partition} }
	earlier := map[place]record.Position{}
	for _, p := range former.Positions {
		earlier[placeOf(p)] = p
	}

	merged := slices.Clone(replayed.Positions)
	for i, p := range merged {
		at := placeOf(p)
		was, known := earlier[at]
		if !known || !d.Keeps(at.source) {
			continue
		}

		// If the edit has changed how the source computes its event time or its watermark, the two
		// clocks cannot be compared, and that of the replay applies. Otherwise the watermark is the
		// later of the two, so that it never goes back.
		if former.Written.EventTimes[at.source] != replayed.Written.EventTimes[at.source] {
			was.Clock = p.Clock // no kept step depends on this source's event time
		} else if p.Clock.Timed {
			was.Clock.Watermark = max(was.Clock.Watermark, p.Clock.Watermark)
		}
		// The plan calls a source with a pattern SOURCE/TOPIC, and any other just SOURCE. placeOf
		// matches both forms, so keep the one that the replay has.
		was.Source = p.Source
		merged[i] = was
	}
	return merged
}
