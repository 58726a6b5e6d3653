package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// weir verify compares an append topic with a replay, record by record. This file tells it which
// parts of those records a replay must repeat.

// AppendUse is what a comparison must know about an append topic.
type AppendUse struct {
	// ByLastRows is true if the records are the updates of a running total. Those before the last one of
	// a key depend on the order of arrival and on checkpoints.
	ByLastRows bool
	// Unordered names a step because of which a replay may give other records, although the last row of
	// each key is the same. It is empty if there is none.
	Unordered string
	// FromTables is true if the changes of a table cause records.
	FromTables bool
	// HasOwnTimes is true if the timestamps of the records are not the times by which the query goes.
	HasOwnTimes bool
	// JoinsStreams is true if a record can have the timestamp of whichever side of a join has come last.
	JoinsStreams bool
	// Volatile has the parts that come from the wall clock or from random values.
	Volatile Volatile
	// followsDelays is true if the records can depend on when delayed ones leave.
	followsDelays bool
}

// LeavesOut reports whether the cause e cannot make the comparison of the topic find a difference.
func (use *AppendUse) LeavesOut(e Exception) bool {
	return e.IsVolatile() && !use.Volatile.Spreads || e.isDelay && !use.followsDelays
}

// AppendUseOf describes the records that the sinks of g append to a topic.
func AppendUseOf(g *Graph, topic string) (use AppendUse) {
	inner := g.inner()
	var streams []string
	var total *dag.OperatorNode
	for i := range inner.Sinks {
		if k := &inner.Sinks[i]; k.Topic == topic {
			streams, total = append(streams, k.From...), runningTotalOf(inner, k)
			use.HasOwnTimes = use.HasOwnTimes ||
				slices.ContainsFunc(k.Inputs, func(in dag.SinkInput) bool { return in.Attributes.SetsTimestamp() })
		}
	}
	upstream := inner.Feeding(streams)
	use.Volatile, use.followsDelays = volatileOf(inner, topic, upstream).Volatile, followsDelays(inner, upstream)
	use.ByLastRows = len(streams) == 1 && total != nil && !use.Volatile.Key

	for i := range inner.Operators {
		if o := &inner.Operators[i]; upstream[o.Name] {
			use.addOperator(o, total)
		}
	}
	for i := range inner.Sources {
		use.HasOwnTimes = use.HasOwnTimes || upstream[inner.Sources[i].Name] && inner.Sources[i].KeepsTimestamps
	}
	if tables := inner.Merged(streams).Tables; len(tables) > 0 {
		use.FromTables, use.Unordered = true, tables[0]
	}
	return use
}

// addOperator notes an operator that feeds the topic. total is the result of runningTotalOf.
func (use *AppendUse) addOperator(o, total *dag.OperatorNode) {
	if (!use.ByLastRows || o != total) && dependsOnArrival(o) {
		use.Unordered = o.Name
	}
	listsChanges := o.In.Table && !o.Out.Table && !o.Keyed
	use.FromTables = use.FromTables || o.Unpacks || listsChanges
	use.HasOwnTimes = use.HasOwnTimes || delaysByWallClock(o)
	use.JoinsStreams = use.JoinsStreams || joinsStreams(o)
}

// joinsStreams reports whether o is a join in which the records of both sides cause results.
func joinsStreams(o *dag.OperatorNode) bool {
	join, isKnown := o.Compiled.State.(interface{ LooksUp() bool })
	return o.Sides != nil && (!isKnown || !join.LooksUp())
}

// runningTotalOf returns the operator whose updates the first input of k has, each under its key. It
// returns nil unless only projections lie in between.
func runningTotalOf(g *dag.Graph, k *dag.SinkNode) *dag.OperatorNode {
	if k.Inputs[0].Key != nil || k.Encoding.OmitsKey || !k.KeepsKeysTogether() {
		return nil
	}
	o := g.Operator(k.From[0])
	for o != nil && o.Op == dag.Project && o.Key == nil && len(o.From) == 1 {
		o = g.Operator(o.From[0])
	}
	if o == nil || !o.Compiled.Supersedes || o.Closes() || o.Out.Table {
		return nil
	}
	return o
}

// dependsOnArrival reports whether the results of o, apart from its last ones, depend on the order in
// which records arrive or on checkpoints. An operator that declares a cause of its own does not count.
func dependsOnArrival(o *dag.OperatorNode) bool {
	isUnsorted := o.Keyed && !o.FollowsTime() && !o.Closes() && o.Op != dag.Deduplicate
	return o.Compiled.EmitsAtBarriers || o.Unpacks || isUnsorted && o.Compiled.Traits.Nondeterminism == nil
}
