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
	i := slices.IndexFunc(needed, (*skip.Rows).OfInput)
	if i < 0 || joinsTables(p) {
		return ""
	}
	return fmt.Sprintf("with optimizer.prune_state, "+lacksSkipped, needed[i])
}

// joinsTables reports whether both sides of the stored step are tables. Any rows that it has skipped
// were then skipped by the shortcut filter_fact, which needs no setting.
func joinsTables(p diff.Pair) bool { return len(p.Was.Mirrors) == len(dag.SideNames) }

// judgeSkippedRows applies SkippedRowsStayUnneeded to the joins of tables. It runs after the other
// rules, so that the transition which it saves in History.ApartFromRows has passed them.
func judgeSkippedRows(c *decision.Comparison) {
	for i, p := range c.Pairs {
		verdict := c.List[i]
		if !verdict.Continues() || !joinsTables(p) ||
			!slices.ContainsFunc(diff.NeededSkips(p.Now, p.Was, p.Is), (*skip.Rows).OfInput) {
			continue
		}

		c.List[i].GiveUp("SkippedRowsStayUnneeded",
			"it has skipped the rows that fail a condition, and may now need them")
		if !slices.ContainsFunc(p.Was.Skips, func(rows skip.Rows) bool { return !rows.OfInput() }) {
			c.List[i].History.ApartFromRows = &verdict
		}
	}
}

const lacksSkipped = "it has not stored %s, and may now need them; undo that change to keep the state"
