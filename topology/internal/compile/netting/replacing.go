package netting

import "github.com/weirstream/weir/topology/internal/compile/dag"

// MarkReplacingInputs sets Replaces for the inputs of the sinks that refuse nulls. g must be complete.
func MarkReplacingInputs(g *dag.Graph) {
	flows := flowsOf(g)
	for i := range g.Sinks {
		k := &g.Sinks[i]
		for n := range k.Inputs {
			k.Inputs[n].Replaces = k.Inputs[n].NotNull != nil && flows[k.From[n]].rows
		}
	}
}
