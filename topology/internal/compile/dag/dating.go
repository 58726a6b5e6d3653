package dag

import (
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/verbs/join"
	"github.com/weirstream/weir/topology/verb"
)

// datingOf returns Lineage.Dating for the results of o.
func (g *Graph) datingOf(o *OperatorNode) latest.Dating {
	left := g.Merged(o.From).Dating
	if o.PassesTable() && !o.ExpandsTable() && o.Out.Table {
		return left
	}

	state, joins := o.Compiled.State.(*join.State)
	if !joins || o.Sides == nil || !o.Out.Table || !o.Compiled.TwoInputs.ByPair {
		return nil
	}
	return state.Dating([2]latest.Dating{left, g.Merged(o.Sides[verb.Right].From).Dating})
}
