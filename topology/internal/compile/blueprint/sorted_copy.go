package blueprint

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// A table runs twice if one reader wants its changes at once and another by time; see
// dag/sorted_copy.go. The sorted copy lags behind the original, so after an edit each reader must
// go on with the one that it has read. A blueprint has one entry for both, with two flags: Copied
// for a step that runs twice, and OnlySorted for a step that reads the sorted copies.

// noteSortedCopies sets Copied and OnlySorted of the steps of b, which describes g. OnlySorted
// stays false in a pipeline in which no step runs twice.
func noteSortedCopies(b *Blueprint, g *dag.Graph) {
	found := false
	for i := range b.Operators {
		step := &b.Operators[i]
		owner := stepname.Owner(step.Name)

		step.Copied = g.Stream(owner).Pace.Copied
		// The stage Sequence orders results that were made on arrival. A copy that sorts may lack
		// it.
		if step.Copied && step.StateKind == stage.Sequence {
			step.Copied = g.SortedCopy(g.Operator(owner)).Sequence != nil
		}
		found = found || step.Copied
	}

	for i := range b.Operators {
		step := &b.Operators[i]
		step.OnlySorted = found && g.OnlySorted(stepname.Owner(step.Name))
	}
}
