package blueprint

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// noteSortedCopies sets Copied and OnlySorted of the steps of b, which describes g.
func noteSortedCopies(b *Blueprint, g *dag.Graph) {
	found := false
	for i := range b.Operators {
		step := &b.Operators[i]
		owner := stepname.Owner(step.Name)

		step.Copied = g.Stream(owner).Pace.Copied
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
