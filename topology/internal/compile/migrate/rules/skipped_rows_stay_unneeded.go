package rules

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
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
// It considers only skipped input rows (skip.Rows.OfInput). A join that has skipped only results can
// make them again from its stored rows; see join_has_the_pairs_it_needs.go.
func (OnStep) SkippedRowsStayUnneeded(p diff.Pair, _ *decision.Transition) string {
	needed := diff.NeededSkips(p.Now, p.Was, p.Is)
	switch i := slices.IndexFunc(needed, (*skip.Rows).OfInput); {
	case i < 0:
		return ""
	// Both sides are tables, so the rows were skipped by another shortcut, filter_fact. That tests a
	// condition on one table before its join, and has its own message.
	case len(p.Was.Mirrors) == len(dag.SideNames):
		return "it has skipped the rows that fail a condition, and may now need them"
	default:
		return fmt.Sprintf("with optimizer.prune_state, "+lacksSkipped, needed[i])
	}
}

const lacksSkipped = "it has not stored %s, and may now need them; undo that change to keep the state"
