package shortcut

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/verbs/join"
	"github.com/weirstream/weir/topology/internal/verbs/merge"
	"github.com/weirstream/weir/topology/verb"
)

// The rule key_lookup in pairs.go sends each record to the subtask of its lookup key, so two
// records with one Kafka key can overtake each other. A SUM downstream of the lookup does not care.
// LAST_VALUE does, and so does a sink. This file tells the two cases apart.
//
// ../doc.go defines "lookup".

// orderMatters reports whether the eventual output may depend on the order in which the results of
// from arrive. That includes the order in which a sink writes the records of a key.
//
// If those results are out of order, so is the input of the operators downstream (shuffled). That
// ends harmlessly at an operator that sorts by time, and at an aggregate whose result is the same
// in any order.
func (g *graph) orderMatters(from *dag.OperatorNode) bool {
	shuffled := map[string]bool{from.Name: true}
	isShuffled := func(name string) bool { return shuffled[name] }

	for i := range g.Operators {
		switch o := &g.Operators[i]; {
		// No input of o is out of order, or o gives the same results in any order.
		case !slices.ContainsFunc(inputs(o), isShuffled), o.FollowsTime(), foldsInAnyOrder(o):
		case passesOrderOn(o):
			shuffled[o.Name] = true
		default:
			return true
		}
	}

	return slices.ContainsFunc(g.Sinks, func(k dag.SinkNode) bool { return slices.ContainsFunc(k.From, isShuffled) })
}

// followOffsets reports whether sorting the records of the streams by their source offsets restores
// their order. That fails downstream of a table. It also fails if two paths lead from one stream,
// because two records then share an offset. seen has the streams that were visited so far.
//
// That matters for a later edit which makes the order relevant. The records that wait in the lookup
// are then spread over its keys, and only their offsets tell which came first.
func (g *graph) followOffsets(streams []string, seen map[string]bool) bool {
	for _, name := range streams {
		// The walk reaches this stream for the second time, or the stream is a table.
		if seen[name] || g.RowsOf(name) != nil {
			return false
		}
		seen[name] = true
		// The results of a lookup have the offsets of its left records, so the walk follows only
		// that side. It ends at a source.
		if o := g.Operator(name); o != nil && (!keepsOffsets(o) || !g.followOffsets(o.InputsBySide()[verb.Left], seen)) {
			return false
		}
	}
	return true
}

// keepsOffsets reports whether o gives a record at most one result, on arrival and with its offset.
// That holds for a lookup of a single row, and for a stateless verb such as map or filter that has
// no stage Order before it.
func keepsOffsets(o *dag.OperatorNode) bool {
	if state, joins := o.Compiled.State.(*join.State); joins {
		return state.LooksUpOneRow()
	}
	return o.Compiled.Traits.Results == verb.OneAtMost && !o.Keyed && o.Order == nil
}

// foldsInAnyOrder reports whether o is an aggregate whose result does not depend on the order of
// its input. Over a stream, it must have no function such as last (ByArrival). Over a table, the
// current rows must determine its state. An aggregate with a window does not qualify: only one
// without has results of the kind RunningRows, and sets o.State.
func foldsInAnyOrder(o *dag.OperatorNode) bool {
	traits := &o.Compiled.Traits
	if o.In.Table {
		return traits.Results == verb.RunningRows && isRecomputable(o)
	}
	return o.State != nil && traits.Pace.Order != pace.ByArrival
}

// passesOrderOn reports whether the order of the input of o decides only the order of its results,
// as for a map.
//
// It reports false for two operators that seem to qualify. One is a stateless operator that sets a
// key: it gives the rows of a sink their keys, and there the last row of a key wins. The other is a
// broadcast lookup (TakesKey): records can wait in it, and may still be there, out of order, when
// an edit gives it readers that need the order.
func passesOrderOn(o *dag.OperatorNode) bool {
	if state, joins := o.Compiled.State.(*join.State); joins && state.TakesKey() {
		return false
	}
	_, merges := o.Compiled.State.(*merge.State)
	// The verb merge and the other joins pass the order on. Any other operator must have no state,
	// store no table and keep the key.
	return merges || o.Op == dag.Join || !o.ByKey() && o.Rows == nil && o.Key == nil
}

// isRecomputable reports whether the current rows of its input tables determine the state of o.
func isRecomputable(o *dag.OperatorNode) bool {
	state, ok := o.Compiled.State.(interface{ Recomputable() bool })
	return ok && state.Recomputable()
}
