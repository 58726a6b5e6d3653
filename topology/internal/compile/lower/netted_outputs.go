package lower

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
)

// Package netting decides for each sink, but several sinks can share a topic, which has one output.

// markNettedOutputs tells each output what it may hold until a checkpoint. It holds all rows if
// each of its sinks writes net changes, and otherwise at most some tombstones. An output for
// PostgreSQL also announces each held tombstone at once, because a constraint may need that order.
func (p *planner) markNettedOutputs() {
	for i := range p.plan.Outputs {
		o := &p.plan.Outputs[i]
		writesEach := func(k dag.SinkNode) bool { return k.Writes(o.Topic) && !p.netted.Nets(&k) }
		// No sink writes a dead-letter topic, or the topic of a removed sink (Former).
		o.Netted = !o.DeadLetter && !o.Former && !slices.ContainsFunc(p.graph.Sinks, writesEach)
		o.Tombstones = p.netted.HoldOf(p.graph, o.Topic)
		o.Announces = netting.FeedsDatabase(p.graph, o.Topic)
		o.Whole = netting.DeliversWhole(p.graph, o.Topic)
	}
}
