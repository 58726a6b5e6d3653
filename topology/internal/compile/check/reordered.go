package check

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
)

// offerReordered sets Graph.Reordered to the first other order of the joins that compiles.
func (c *compilation) offerReordered() {
	g, spec := c.graph, c.spec
	var form *written.Form
	for g.Reordered == nil {
		var ok bool
		form = spec.Reordering
		if spec, ok = written.InForm(spec, form); !ok {
			return
		}
		g.Reordered, _ = Compile(g.Verbs, spec, c.schemas)
	}

	g.Reordered.MovedJoins, g.Reordered.MovesOn = form.MovedJoins, form.MovesOn
	g.StartsReordered = form.PreferredFor(c.spec) && !spec.NoRules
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
