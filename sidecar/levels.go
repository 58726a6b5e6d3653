package sidecar

import (
	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/topology"
)

// featureLevels has the peer level that an instance needs for each feature. FeatureKafkaKeys needs
// none, because a binary that lacks it cannot build a plan with a primary_key.
var featureLevels = map[topology.StateFeature]int{
	topology.FeatureSecondForm: peer.LevelStateForms,
	topology.FeatureShortcuts:  peer.LevelShortcuts,
	topology.FeatureExactSums:  peer.LevelShortcuts,
}

// requiredLevel returns the peer level that a worker needs to continue from the restored state.
func (a *attempt) requiredLevel() (level int) {
	if work := topology.BackfillOf(a.Transitions); work != nil {
		level = peer.LevelBackfill
		if work.Version == backfill.SecondVersion {
			level = peer.LevelSecondBackfill
		}
	}

	for _, f := range topology.ContinuedFeatures(a.Transitions) {
		level = max(level, featureLevels[f])
	}
	return level
}

// chooseStateFeatures completes the plan, and returns the peer level that its checkpoints need.
func (a *attempt) chooseStateFeatures() (level int) {
	allHave := func(f topology.StateFeature) bool { return a.team.AllHave(featureLevels[f]) }
	a.Plan.ChooseFeatures(a.Transitions, allHave)

	for f := range a.Plan.Features() {
		level = max(level, featureLevels[f])
	}
	return level
}
