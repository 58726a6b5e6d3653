package sidecar

import (
	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/topology"
)

// stateFeature is a way to store state that the instances below a peer level cannot read.
type stateFeature struct {
	level int
	// continues reports whether the restored state has the feature.
	continues func([]topology.Transition) bool
	// choose gives the feature to the operators that have it, and with mayStart to the empty ones.
	choose func(p *topology.Plan, transitions []topology.Transition, mayStart bool)
	// chosen lists the results of choose.
	chosen func(*topology.Plan) []string
}

var stateFeatures = []stateFeature{
	{peer.LevelStateForms, topology.ContinuesSecondForm, (*topology.Plan).ChooseStateForms, (*topology.Plan).SecondForms},
	{peer.LevelShortcuts, topology.ContinuesShortcut, (*topology.Plan).ChooseShortcuts, (*topology.Plan).Shortcuts},
	{peer.LevelShortcuts, topology.ContinuesExactSums, (*topology.Plan).ChooseExactSums, (*topology.Plan).ExactSums},
}

// requiredLevel returns the peer level that a worker needs to continue from the restored state.
func (a *attempt) requiredLevel() (level int) {
	if work := topology.BackfillOf(a.Transitions); work != nil {
		level = peer.LevelBackfill
		if work.Version == backfill.SecondVersion {
			level = peer.LevelSecondBackfill
		}
	}

	for _, f := range stateFeatures {
		if f.continues(a.Transitions) {
			level = max(level, f.level)
		}
	}
	return level
}

// chooseStateFeatures completes the plan, and returns the peer level that its checkpoints need.
func (a *attempt) chooseStateFeatures() (level int) {
	for _, f := range stateFeatures {
		f.choose(a.Plan, a.Transitions, a.team.AllHave(f.level))
		if len(f.chosen(a.Plan)) > 0 {
			level = max(level, f.level)
		}
	}
	return level
}
