package lower

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/netchange"
	"github.com/weirstream/weir/topology/verb"
)

// sinkChanges returns an input of a sink. The changes of a table are netted here, where they still
// have their old rows. That needs no exchange, because one subtask has all changes of a row.
func (p *planner) sinkChanges(k *dag.SinkNode, from string) *stream {
	name := inputName(k, from)
	s := p.read("sink."+name, from, false)
	if p.awaitsMoves(k) || k.Encoding.NetChanges && s.shape.Table && !p.isNet(from) {
		return p.net(name, k, s)
	}
	return s
}

// awaitsMoves is dag.SinkNode.AwaitsMoves, unless net changes hold those deletions anyway.
func (p *planner) awaitsMoves(k *dag.SinkNode) bool { return k.AwaitsMoves && !p.netted.Nets(k) }

// isNet reports whether a table changes each row at most once in a checkpoint, and so needs no buffer.
func (p *planner) isNet(table string) bool {
	o := p.graph.Operator(table)
	for o != nil && o.PassesTable() {
		o = p.graph.Operator(o.From[0])
	}
	if o == nil || o.Compiled.Time == verb.InOrderWithExpiry { // a key that starts again emits its former row
		return false
	}
	return o.Compiled.EmitsAtBarriers && o.Compiled.Traits.Results == verb.RunningRows
}

// net adds the step for net changes, or for dag.SinkNode.AwaitsMoves.
func (p *planner) net(name string, k *dag.SinkNode, s *stream) *stream {
	newStep, does := netchange.New, "hold the last change of each key until the checkpoint"
	if p.awaitsMoves(k) {
		newStep, does = netchange.NewMoves, "hold the deletion of a row that moves until it returns"
	}

	plan, table := p.plan, s.shape.Table
	build := func(ctx dag.OperatorContext) (dag.Operator, error) {
		spill, err := ctx.State("held")
		return newStep(netchange.Options{
			Table: table, Backfills: plan.Backfill != nil, Sources: ctx.Sources,
			OutputsAhead: plan.OutputsAhead, Routed: k.Route != nil,
			Spill: spill, SpillGroup: firstGroup(ctx),
		}), err
	}

	return p.append(s, physical.Step{
		Name: "sink." + name + ".net", Role: dag.RoleNet, Keyed: true, New: build, Does: does,
	})
}

// firstGroup returns the first key group of a subtask.
func firstGroup(ctx dag.OperatorContext) (first record.KeyGroup) {
	for int(first) < ctx.Groups-1 && !ctx.Owns(first) {
		first++
	}
	return first
}
