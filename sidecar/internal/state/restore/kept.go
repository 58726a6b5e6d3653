package restore

import (
	"context"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// skipKeptInput moves the sources that feed only kept outputs to the cut, so that the replay does
// not read them.
func (a *attempt) skipKeptInput() {
	at := &a.point
	muted := topology.MutedTargets(a.plan, repair.DivisionOf(at.Repair))
	isNeeded := func(t topology.Target) bool { return !muted[t] }
	if len(muted) == 0 {
		return
	}

	at.Base.Positions = slices.Clone(at.Base.Positions)
	for _, positions := range [][]record.Position{at.Base.Positions, at.GroupOffsets} {
		for i, p := range positions {
			source, ends := plans.SourceIndex(a.plan, p.Source), at.Ends[p.Source]
			if int(p.Partition) < len(ends) && !slices.ContainsFunc(a.plan.Sources[source].Out, isNeeded) {
				positions[i].Offset, positions[i].LeaderEpoch = ends[p.Partition], -1
			}
		}
	}
}

// mergesKeptState reports whether the attempt is the first after the replay m, which has kept
// outputs.
func (a *attempt) mergesKeptState(m *checkpoint.Manifest) bool {
	return m.Repair.Former().Name != "" && len(m.Repair.Kept) > 0 && a.point.Repair.In(checkpoint.Correcting)
}

// mergeKeptState gives the kept steps their state from before the rebuild, and all others that of
// the replay. If the attempt ends before its first commit, the next one merges again.
func (a *attempt) mergeKeptState(ctx context.Context, replayed stored.Checkpoint) ([]record.StateHandle, error) {
	m, err := BeforeReplay(ctx, a.Catalog, replayed.Manifest)
	if err != nil {
		return nil, err
	}
	former, d := stored.Checkpoint{Manifest: m}, repair.DivisionOf(replayed.Repair)
	kept, err := repair.KeptTransitions(a.continuing, m, d)
	if err != nil {
		return nil, err
	}
	others, err := a.replayedTransitions(replayed, d)
	if err != nil {
		return nil, err
	}

	a.Settings.Logger.Info("restoring the state of the outputs that the rebuild keeps", "topics", d.Topics)
	keptState, err := a.migrateSteps(ctx, former, kept)
	if err != nil {
		return nil, err
	}
	otherState, err := a.migrateSteps(ctx, replayed, others)
	if err != nil {
		return nil, err
	}

	a.point.Transitions = slices.Concat(kept, others)
	a.plan.KeepKeyForms(a.point.Transitions)
	a.plan.KeepLacking(a.point.Transitions, func(step string) bool { return former.Holds(step) || replayed.Holds(step) })
	a.point.Base.Positions = mergePositions(m, replayed.Manifest, d)
	return slices.Concat(keptState, otherState), nil
}

// replayedTransitions returns those of the steps that continue from the replay.
func (a *attempt) replayedTransitions(replayed stored.Checkpoint, d topology.Division) ([]topology.Transition, error) {
	s := *a.continuing
	_, s.Graph = topology.DividedGraphs(s.Graph, d)
	list, err := stored.Transitions(&s, replayed)
	_, list = d.Split(list)
	return list, err
}

// mergePositions returns the positions of the replay, with the former ones for kept sources. The
// replay may have started beyond those offsets, and may have seen none of the times in their
// clocks.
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

		if former.Written.EventTimes[at.source] != replayed.Written.EventTimes[at.source] {
			was.Clock = p.Clock // no kept step follows that time
		} else if p.Clock.Timed {
			was.Clock.Watermark = max(was.Clock.Watermark, p.Clock.Watermark)
		}
		was.Source = p.Source
		merged[i] = was
	}
	return merged
}
