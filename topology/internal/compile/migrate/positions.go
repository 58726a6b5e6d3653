package migrate

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/reorder"
	"github.com/weirstream/weir/topology/internal/runtime/overtaken"
)

// positionSteps returns a transition for each step that drops overtaken records. Its entries only tell
// which input records have been written under a key, which no edit makes untrue. So the step takes
// whatever a checkpoint has under its name, no blueprint describes it, and the user is told nothing.
//
// A step with a new source gets no transition, and so starts empty. That source may read the same
// records again, and the last one of a key need not reach the step this time.
func positionSteps(before, now *blueprint.Blueprint) (list decision.List) {
	if now.Graph() == nil {
		return nil
	}

	steps := reorder.Decide(now.Graph()).Upserts
	isNew := func(source string) bool { return before.Source(source) == nil }
	for _, name := range slices.Sorted(maps.Keys(steps)) {
		if slices.ContainsFunc(steps[name].Sources, isNew) {
			continue
		}
		t := decision.Transition{From: name, To: name}
		t.Do(action.Regroup{Tables: overtaken.Tables()})
		list = append(list, t)
	}
	return list
}
