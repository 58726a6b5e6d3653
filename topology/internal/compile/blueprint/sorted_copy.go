package blueprint

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// One reader of a table may want its changes at once, while another needs them sorted by event
// time. The steps that compute the table then run twice: the original handles records as they
// arrive, and the sorted copy waits for the watermark (dag/sorted_copy.go). The copy lags behind
// the original, so after an edit a reader that switched between the two would miss or repeat
// changes. A blueprint has one entry for both, with two flags: Copied for a step that runs twice,
// and OnlySorted for a step that reads the sorted copies.

// noteSortedCopies sets Copied and OnlySorted of the steps of b, which describes g. OnlySorted
// stays false in a pipeline in which no step runs twice, because its readers have no two runs to
// choose from.
func noteSortedCopies(b *Blueprint, g *dag.Graph) {
	found := false
	for i := range b.Operators {
		step := &b.Operators[i]
		owner := stepname.Owner(step.Name)

		step.Copied = g.Stream(owner).Pace.Copied
		// The stage Sequence follows an operator that does not wait for the watermark, and keeps
		// the due times of its results ascending. The sorted copy of the operator may not need that
		// stage. The stage then runs only once, although its operator runs twice.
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
