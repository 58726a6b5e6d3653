package lower

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/netchange"
	"github.com/weirstream/weir/topology/verb"
)

// With net changes, a sink writes only the last record of each key in a checkpoint: the counts 1,
// 2, 3 become 3. The step sink.NAME.net holds those records. For a table, the step has two possible
// places. If the user asks for net changes, the step sees the old rows, and drops a row that is the
// same as at the last checkpoint. If package netting has chosen net changes by default, the step
// comes later, and sees only new rows and tombstones. For a stream, planner_sinks.go or
// sink_sorted.go adds the step.
//
// A sink with AwaitsMoves also has a step that sees the old rows. A row that climbs from third to
// second in a top is deleted and inserted again. If the sink's key is the ID of the row, the step
// holds the deletion until the row returns, so that the topic gets no tombstone.

// sinkChanges returns an input of a sink. It reads the current rows of a table, and not its
// versions (see planner.read). It adds the step for moving rows, or for the net changes of a table
// that the user has asked for, while the changes still have their old rows. That needs no exchange,
// because one subtask has all changes of a row.
func (p *planner) sinkChanges(k *dag.SinkNode, from string) *stream {
	name := inputName(k, from)
	s := p.input(from)
	if !p.graph.IsCopy(k, from) {
		s = p.withoutUnknownDeletions(from, s)
	}
	s = p.selectVersions("sink."+name, from, s, false)
	if k.AwaitsMoves || k.Encoding.NetChanges && s.shape.Table && !p.isNet(from) {
		return p.net(name, k, s)
	}
	return s
}

// netByDefault adds the step for default net changes to the rows and tombstones of a sink. The
// step has no old rows, so it also writes a row that has changed and changed back. That is intended:
// the topic may hold another row for the key than the state does. With the write, the last record of
// each key is the same as without net changes.
func (p *planner) netByDefault(k *dag.SinkNode, s *stream) *stream {
	// sinkChanges has added a step sink.NAME.net for moving rows, so this one needs another name.
	if k.AwaitsMoves {
		return p.net(k.Name+".last", k, s)
	}
	return p.net(k.Name, k, s)
}

// isNet reports whether a table changes each row at most once in a checkpoint, and so needs no buffer.
//
// That holds behind a running aggregate that emits only at checkpoints, also after filters and
// maps.
func (p *planner) isNet(table string) bool {
	o := p.graph.Operator(table)
	for o != nil && o.PassesTable() {
		o = p.graph.Operator(o.From[0])
	}
	// With a TTL, a key that expires and starts again emits its former row too.
	if o == nil || o.Compiled.Time == verb.InOrderWithExpiry {
		return false
	}
	return o.Compiled.EmitsAtBarriers && o.Compiled.Traits.Results == verb.RunningRows
}

// net adds the step that holds changes until the checkpoint. With AwaitsMoves, the step for a table
// holds only the deletions of rows that move within a top; see dag/moves.go. OutputsAhead tells the
// step that the topic may have newer rows than the state, as after the restore of a savepoint.
func (p *planner) net(name string, k *dag.SinkNode, s *stream) *stream {
	newStep, does := netchange.New, "hold the last change of each key until the checkpoint"
	if k.AwaitsMoves && s.shape.Table {
		newStep, does = netchange.NewMoves, "hold the deletion of a row that moves until it returns"
	}

	plan, table, adopts := p.plan, s.shape.Table, s.unknownDeletions && dag.DecodesKeys(k)
	unions := slices.ContainsFunc(k.From, func(from string) bool { return p.graph.CopiesUnions(k.Name, from) })
	build := func(ctx dag.OperatorContext) (verb.Operator, error) {
		spill, err := ctx.State("held")
		return newStep(netchange.Options{
			Table: table, Backfills: plan.Backfill != nil, Sources: ctx.Sources,
			OutputsAhead: plan.OutputsAhead, Routed: k.Route != nil, AdoptsRows: adopts, CarriesUnions: unions,
			Spill: spill, SpillGroup: firstGroup(ctx),
		}), err
	}

	return p.append(s, physical.Step{
		Name: "sink." + name + ".net", Role: dag.RoleNet, Keyed: true, New: build, Does: does,
	})
}

// firstGroup returns the first key group of a subtask. The step stores all held changes that do not
// fit in memory under that group.
func firstGroup(ctx dag.OperatorContext) (first record.KeyGroup) {
	for int(first) < ctx.Groups-1 && !ctx.Owns(first) {
		first++
	}
	return first
}
