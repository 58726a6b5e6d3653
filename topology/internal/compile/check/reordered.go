package check

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
)

// offerReordered sets Graph.Reordered to the other orders of the joins that compile.
func (c *compilation) offerReordered() {
	g := c.graph
	for i, form := range c.spec.Reordering {
		spec, ok := written.InForm(c.spec, form)
		if !ok {
			continue
		}
		other, _ := Compile(g.Verbs, spec, c.schemas)
		if other == nil {
			continue
		}

		for _, moved := range inAllOrders(other) {
			moved.JoinOrder, moved.MovesOn = strconv.Itoa(i), form.MovesOn
		}
		other.Preferred = form.PreferredFor(c.spec) && !spec.NoRules
		g.Reordered = append(g.Reordered, other)
		if other.Preferred {
			explainReordered(g, other)
		}
	}
}

func explainReordered(g, reordered *dag.Graph) {
	isMoved := func(o dag.OperatorNode) bool {
		other := reordered.Operator(o.Name)
		return o.Op == dag.Join && (other == nil || other.KeyedBy != o.KeyedBy)
	}
	if i := slices.IndexFunc(g.Operators, isMoved); i >= 0 {
		g.Explanation.Rules = append(g.Explanation.Rules, dag.Note{
			Rule: "reorder_joins", Node: g.Operators[i].Name,
			Did: "and the joins after it follow their equalities, if they start empty",
		})
	}
}

// inAllOrders returns g and its graphs with other orders of joins or records, or nil if g is nil.
func inAllOrders(g *dag.Graph) []*dag.Graph {
	if g == nil {
		return nil
	}
	all := []*dag.Graph{g}
	for _, other := range dag.OtherOrders(g) {
		all = append(all, inAllOrders(other)...)
	}
	return all
}
