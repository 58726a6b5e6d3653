package reorder

import (
	"slices"
	"time"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// flow tells how the records of a stream relate to those of the input partitions. It is derived from
// the sources towards the sinks.
type flow struct {
	// single is true if each record stems from one input record, whose position it has.
	single bool
	// sources are the inputs of the job that cause the records, and topics are what those read.
	sources, topics []string
	// ownOrder is true downstream of a step that gives its results another order on purpose.
	ownOrder bool
	// stateful is true downstream of keyed state, and ttl is the longest TTL of that state, or 0.
	stateful bool
	ttl      time.Duration
	// tombstones is true if the stream may have some.
	tombstones bool
	// rows names the operators upstream that make several results of a record. scatteredRows has those
	// whose results have taken different ways since.
	rows, scatteredRows []string
}

// with returns the flow of the union of two streams.
func (f flow) with(other flow) flow {
	return flow{
		single: f.single && other.single, ownOrder: f.ownOrder || other.ownOrder,
		sources: dag.Union(f.sources, other.sources), topics: dag.Union(f.topics, other.topics),
		stateful: f.stateful || other.stateful, ttl: max(f.ttl, other.ttl), tombstones: f.tombstones || other.tombstones,
		rows: dag.Union(f.rows, other.rows), scatteredRows: dag.Union(f.scatteredRows, other.scatteredRows),
	}
}

func (f flow) sharesTopic(other flow) bool {
	return slices.ContainsFunc(f.topics, func(topic string) bool { return slices.Contains(other.topics, topic) })
}

// inputOf returns the flow of the records that reach the verb of o. It leaves out the table of a join.
func (a *analysis) inputOf(o *dag.OperatorNode) flow {
	in := flow{single: true}
	for _, name := range o.From {
		in = in.with(a.flows[name])
	}
	if a.rejoins(o) {
		in.scatteredRows = in.rows
	}
	// A tombstone gets no key from its fields.
	if k := o.Key; k != nil && k.NeedsValue(o.In) && !slices.Contains(k.Program.Names(), dag.RecordKey) {
		in.tombstones = false
	}
	return in
}

// rejoins reports whether one topic feeds several inputs of o.
func (a *analysis) rejoins(o *dag.OperatorNode) bool {
	var earlier flow
	for _, name := range o.From {
		if earlier.sharesTopic(a.flows[name]) {
			return true
		}
		earlier = earlier.with(a.flows[name])
	}
	return false
}

// behind returns the flow of the results of o's verb. overtakes is true if the records of a key can
// reach that verb out of order.
func (a *analysis) behind(o *dag.OperatorNode, in flow, overtakes bool) flow {
	out := in
	out.single = in.single && keepsPositions(o, overtakes)
	out.ownOrder = in.ownOrder || a.corrects(o) || sorts(o)
	out.stateful = in.stateful || o.Keyed
	out.ttl = max(in.ttl, time.Duration(a.graph.TTLOf(o))*time.Millisecond)
	out.tombstones = in.tombstones && !o.FiltersTombstones() && o.Op != dag.Unnest
	if scatters(o) {
		out.scatteredRows = in.rows
	}
	if o.Op == dag.Unnest {
		out.rows = append(slices.Clip(in.rows), o.Name)
	}
	return out
}

// keepsPositions reports whether each result of o's verb stands for the record that has caused it.
func keepsPositions(o *dag.OperatorNode, overtakes bool) bool {
	switch {
	case o.Compiled.MakesTable:
		return false
	case !o.ByKey(), o.Op == dag.Deduplicate:
		return true
	case o.Sides != nil:
		return o.Op == dag.Join && o.Sides[verb.Right].Shape.Table
	}
	// The result of a verb such as over reflects all records that it has got so far. The last result
	// must win, so positions may decide only if the verb has got its records in their order.
	return o.Compiled.Traits.Results == verb.OneAtMost && !o.FollowsTime() && !overtakes
}

// sorts reports whether o puts the records of each key into the order of time. A join does not count,
// because its key is seldom that of a sink.
func sorts(o *dag.OperatorNode) bool {
	return o.Sides == nil && (o.FollowsTime() || o.Order != nil && !o.Keyed)
}

// scatters reports whether o keeps the order only of the records with one key. Among the verbs that
// wait for replies, apply and the lookup in a database keep that of all records.
func scatters(o *dag.OperatorNode) bool {
	traits := &o.Compiled.Traits
	return o.ByKey() || o.Compiled.Async && !traits.FunctionErrors && !traits.OnlyReads
}
