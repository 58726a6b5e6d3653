package lower

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// Package netting decides for each sink, but several sinks can share a topic, which has one output.
// An output that holds records until a checkpoint must get them all in one chain, so that a later
// row can replace a held one whichever query has made it.

// markNettedOutputs tells each output what it may hold until a checkpoint.
func (p *planner) markNettedOutputs() {
	for i := range p.plan.Outputs {
		p.markNetted(&p.plan.Outputs[i])
	}
}

// markWholeChanges finds the steps in which a live record can wait without holding any output.
func (p *planner) markWholeChanges() {
	splitting := netting.Splitting(p.graph, p.plan.Shortcuts())
	for i := range p.plan.Steps {
		st := &p.plan.Steps[i]
		st.KeepsChangesWhole = st.Owner.Kind == dag.OperatorOwner && !splitting[st.Owner.Name]
	}
}

// markNetted makes o hold all rows if its topic gets net changes, and otherwise at most some of them.
// An output for a database also announces each held tombstone at once, because a constraint may need
// that order.
func (p *planner) markNetted(o *physical.Output) {
	anyWriter := func(test func(*dag.SinkNode) bool) bool {
		return slices.ContainsFunc(netting.WritersOf(p.graph, o.Topic), test)
	}

	o.NetsAtOutput = anyWriter(func(k *dag.SinkNode) bool { return p.netted.AtOutput[k.Name] })
	writesEach := !o.NetsAtOutput && anyWriter(func(k *dag.SinkNode) bool { return !p.netted.Nets(k) })
	// No sink writes a dead-letter topic, or the topic of a removed sink (Former).
	o.Netted = !o.DeadLetter && !o.Former && !writesEach
	o.NeverTransient = o.Netted && netting.NeverTransient(p.graph, o.Topic)
	o.MergedByTime = !o.Netted && anyWriter(func(k *dag.SinkNode) bool { return p.netted.Merged[k.Name] })
	o.Tombstones = p.netted.HoldOf(p.graph, o.Topic)
	o.Announces = netting.FeedsDatabase(p.graph, o.Topic)
	o.Whole = netting.DeliversWhole(p.graph, o.Topic)
}

// ending is a stream of encoded records for an output.
type ending struct {
	sink   string
	stream *stream
}

// endAt gives encoded records to the output of a topic, and returns the index of that output. The
// records must be in the subtasks that write their partitions already. If the output may need a
// chain of its own, joinEndings connects them once all sinks are planned.
func (p *planner) endAt(sink, topic string, s *stream) int {
	output := p.output(sink, topic, false) // false: no dead-letter topic
	if p.full && p.holdsForSeveral(p.plan.Outputs[output]) {
		p.endings[output] = append(p.endings[output], ending{sink, s})
	} else {
		p.connectOutput(sink, output, s)
	}
	return output
}

// holdsForSeveral reports whether several streams write an output that will hold records.
func (p *planner) holdsForSeveral(o physical.Output) bool {
	if !slices.ContainsFunc(netting.WritersOf(p.graph, o.Topic), p.graph.HasOtherWriters) {
		return false
	}
	p.markNetted(&o)
	return o.HoldsRecords()
}

func (p *planner) connectOutput(sink string, output int, s *stream) {
	p.connect(s, physical.Target{Kind: physical.ToOutput, Index: output})
	p.refusable(sink, output, s) // notes which on_error applies if the topic refuses a record
}

// joinEndings connects the streams that endAt has left. If those of an output are in several chains,
// local edges bring them into a new one.
func (p *planner) joinEndings() {
	for _, output := range slices.Sorted(maps.Keys(p.endings)) {
		all := p.endings[output]
		if slices.ContainsFunc(all, func(e ending) bool { return e.stream.chain != all[0].stream.chain }) {
			name := "topic " + p.plan.Outputs[output].Topic
			chain := p.chain(name)
			for i := range all {
				all[i].stream = p.edge(name, all[i].stream, unrouted, chain)
			}
		}
		for _, e := range all {
			p.connectOutput(e.sink, output, e.stream)
		}
	}
}
