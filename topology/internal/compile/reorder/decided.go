package reorder

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// Between partitions, arrival decides which record of a key is the first or the last. This file finds
// the results for which nothing else does, so that one partition gives them the same way in each run.

// DecidingSource returns the source whose order within each partition decides what the verb of o picks.
// It returns "" if the records come from several sources, or can overtake each other unnoticed.
func DecidingSource(g *dag.Graph, o *dag.OperatorNode) string {
	a := analyze(g)
	in := a.inputOf(o)
	// An aggregate compares positions too, but its lists follow the order of arrival.
	compares := slices.Contains(a.plan.Verbs, o.Name) && (o.Compiled.Traits.Ranked.Latest || o.Op == dag.Deduplicate)
	if !in.single || len(in.sources) != 1 || g.TTLOf(o) > 0 || !compares && !a.reachesVerbInOrder(o) {
		return ""
	}
	return in.sources[0]
}

// LastRecords describes the streams that the sinks upsert into a topic. source is as for DecidingSource.
// deletes is true if the streams may have tombstones.
func LastRecords(g *dag.Graph, topic string) (source string, deletes bool) {
	a := analyze(g)
	var all []writers
	for i := range g.Sinks {
		k := &g.Sinks[i]
		for input := range k.From {
			if k.Topic == topic {
				all = append(all, a.writerOf(k, input))
				deletes = deletes || a.mayDelete(k, input)
			}
		}
	}
	if len(all) == 1 && all[0].flow.single && len(all[0].flow.sources) == 1 && !all[0].overtakes {
		source = all[0].flow.sources[0]
	}
	return source, deletes
}

// mayDelete reports whether one input of k can write a tombstone.
func (a *analysis) mayDelete(k *dag.SinkNode, input int) bool {
	f, in := a.flows[k.From[input]], &k.Inputs[input]
	// A tombstone gets no key from its fields.
	lacksKey := in.Key != nil && in.Key.NeedsValue(in.Shape) && !slices.Contains(in.Key.Program.Names(), dag.RecordKey)
	return !f.single || f.tombstones && !lacksKey
}
