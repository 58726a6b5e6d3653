package check

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
)

// offerReordered sets Graph.Reordered, unless the other order of the joins does not compile.
func (c *compilation) offerReordered() {
	spec, ok := written.InForm(c.spec, c.spec.Reordering)
	if !ok {
		return
	}
	g := c.graph
	g.Reordered, _ = Compile(g.Verbs, spec, c.schemas)
	if g.Reordered == nil {
		return
	}

	g.Reordered.MovedJoins = c.spec.Reordering.MovedJoins
	g.StartsReordered = c.spec.Reordering.PreferredFor(c.spec) && !spec.NoRules
	if !g.StartsReordered {
		return
	}
	isMoved := func(o dag.OperatorNode) bool {
		other := g.Reordered.Operator(o.Name)
		return o.Op == dag.Join && (other == nil || other.KeyedBy != o.KeyedBy)
	}
	if i := slices.IndexFunc(g.Operators, isMoved); i >= 0 {
		g.Explanation.Rules = append(g.Explanation.Rules, dag.Note{
			Rule: "reorder_joins", Node: g.Operators[i].Name,
			Did: "and the joins after it follow their equalities, if they start empty",
		})
	}
}
