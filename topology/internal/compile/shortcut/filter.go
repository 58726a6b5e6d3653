package shortcut

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
)

// filterBeforeJoin tests the conditions on one side before a join stores the row. They also stay
// where they are written.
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

			s.Skips.Unless = c.Text
			s.Test = skip.Unless{Condition: programs[0]}
			s.Off = c.afterError
			offers = append(offers, offer{s, "changing or removing that condition"})
		}
	}
	return offers
}
