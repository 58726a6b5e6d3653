package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/verb"
)

// ExpiresByTimers reports whether an operator of g removes its expired keys with timers.
func ExpiresByTimers(g *Graph) bool {
	return slices.ContainsFunc(g.Operators, func(o OperatorNode) bool {
		return o.Compiled.Time == verb.OnArrivalWithExpiry || o.Compiled.MakesFinal
	})
}
