package shortcut

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
)

// filterBeforeJoin takes the conditions that read only one side of a join, and tests them before
// the join stores a row of that side. The original conditions still run too. The shortcut is off if
// something that is computed before the condition can fail (afterError), because skipping the row
// would hide that error; see join.go.
//
// Below, a cheap order can never be in a result, so the join need not store it. An edit that lowers
// the limit would miss those orders. The offer therefore names the edits that it rules out, and the
// user must allow the rule with the setting optimizer.prune_state.
//
// Example of filter_before_join:
//
//	SET 'weir.optimizer.prune_state' = 'true';
//	INSERT INTO pairs SELECT id, amount FROM orders JOIN refunds ON id = order_id
//	WHERE price > 100;
//
// Before:
//
//	pairs-join-refunds <- orders, refunds
//
// After:
//
//	pairs-join-refunds <- orders, refunds
//	    skips the left rows that fail (price > 100)
func filterBeforeJoin(g *graph, o *dag.OperatorNode) (offers []offer) {
	j := g.asJoin(o)
	for side := range o.Sides {
		if j == nil || !j.takesRows(side) {
			continue
		}

		for _, c := range g.conditionsOn(j, side) {
			s, programs, ok := j.skipping(side, c.Expr)
			if !ok {
				continue
			}

			// Skips describes the skipped rows for checkpoints, and Test finds them at run time.
			s.Skips.Unless = c.Text
			s.Test = skip.Unless{Condition: programs[0]}
			s.Off = c.afterError
			offers = append(offers, offer{s, "changing or removing that condition"})
		}
	}
	return offers
}
