package rules

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
)

// SkippedRowsStayUnneeded refuses the state of a join that has skipped rows which it may now need.
func (OnStep) SkippedRowsStayUnneeded(p diff.Pair, _ *decision.Transition) string {
	needed := diff.NeededSkips(p.Now, p.Was, p.Is)
	if i := slices.IndexFunc(needed, (*skip.Rows).OfInput); i >= 0 {
		return fmt.Sprintf("with optimizer.prune_state, "+lacksSkipped, needed[i])
	}
	return ""
}

const lacksSkipped = "it has not stored %s, and may now need them; undo that change to keep the state"
