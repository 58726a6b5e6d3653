package rules

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
)

// With the shortcut filter_before_join and WHERE price > 100, a join does not store the cheaper
// orders. After an edit to price > 50, a refund would not find its order of 70. The rule does not
// compare limits: the new pipeline must skip exactly the same rows.
//
// ../../doc.go defines "shortcut".

// SkippedRowsStayUnneeded refuses the state of a join that has skipped rows which it may now need.
// Only input rows count (OfInput). Skipped results can be made again; see
// join_has_the_pairs_it_needs.go.
func (OnStep) SkippedRowsStayUnneeded(p diff.Pair, _ *decision.Transition) string {
	needed := diff.NeededSkips(p.Now, p.Was, p.Is)
	if i := slices.IndexFunc(needed, (*skip.Rows).OfInput); i >= 0 {
		return fmt.Sprintf("with optimizer.prune_state, "+lacksSkipped, needed[i])
	}
	return ""
}

const lacksSkipped = "it has not stored %s, and may now need them; undo that change to keep the state"
