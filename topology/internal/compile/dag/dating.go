package dag

import (
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/verb"
)

// dater is the verb.State of an operator with two inputs whose keys tell the times of its results.
type dater interface {
	Dating(inputs [2]latest.Dating) latest.Dating
}

// datingOf returns Lineage.Dating for the results of o.
func (g *Graph) datingOf(o *OperatorNode) latest.Dating {
	left := g.Merged(o.From).Dating
	if o.PassesTable() && !o.ExpandsTable() && o.Out.Table {
		return left
	}

	state, joins := o.Compiled.State.(dater)
	if !joins || o.Sides == nil || !o.Out.Table || !o.Compiled.TwoInputs.ByPair {
		return nil
	}
	return state.Dating([2]latest.Dating{left, g.Merged(o.Sides[verb.Right].From).Dating})
}
