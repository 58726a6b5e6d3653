package lower

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
)

// markNettedOutputs sets physical.Output.Netted, Tombstones and Announces.
func (p *planner) markNettedOutputs() {
	for i := range p.plan.Outputs {
		o := &p.plan.Outputs[i]
		writesEach := func(k dag.SinkNode) bool { return k.Writes(o.Topic) && !p.netted.Nets(&k) }
		o.Netted = !o.DeadLetter && !o.Former && !slices.ContainsFunc(p.graph.Sinks, writesEach)
		o.Tombstones = p.netted.HoldOf(p.graph, o.Topic)
		o.Announces = netting.FeedsPostgres(p.graph, o.Topic)
	}
}
