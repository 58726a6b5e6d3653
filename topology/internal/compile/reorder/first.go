package reorder

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
)

// A deduplication passes the first record of a key at once. If an earlier record of that partition
// arrives afterwards, the wrong one has left. The deduplication can still pass the earlier one too,
// provided that it then replaces the wrong one wherever that has gone. So only maps may follow, which
// lead to upserts with the same key. Any other reader would count the key twice.

// mayCorrect reports whether a second result of a key of the deduplication o only replaces the first.
func (a *analysis) mayCorrect(o *dag.OperatorNode) bool {
	return o.Rows == nil && a.onlyReplaces([]*dag.OperatorNode{o})
}

// onlyReplaces checks the readers of the last operator of way, which begins with the deduplication.
func (a *analysis) onlyReplaces(way []*dag.OperatorNode) bool {
	stream := way[len(way)-1].Name
	for i := range a.graph.Operators {
		o := &a.graph.Operators[i]
		if !slices.Contains(o.Inputs(), stream) {
			continue
		}
		isMap := o.Op == dag.Project && o.Rows == nil && len(o.Inputs()) == 1
		if !isMap || !a.onlyReplaces(append(slices.Clip(way), o)) {
			return false
		}
	}

	for i := range a.graph.Sinks {
		k := &a.graph.Sinks[i]
		if !slices.Contains(k.From, stream) {
			continue
		}
		if len(k.From) > 1 || k.Route != nil || !a.upserts(k) || a.meetsOtherSink(k) ||
			!a.hasKeyOf(way, k.Inputs[0].Key) {
			return false
		}
	}
	return true
}

// meetsOtherSink reports whether another sink writes the topic of k, from a topic that k reads too. The
// two then compare their positions, which a correction with its earlier position could not pass.
func (a *analysis) meetsOtherSink(k *dag.SinkNode) bool {
	own := a.topicsBefore(k)
	for i := range a.graph.Sinks {
		other := &a.graph.Sinks[i]
		if other != k && other.Topic == k.Topic && mayShare(k) && own.sharesTopic(a.topicsBefore(other)) {
			return true
		}
	}
	return false
}

// topicsBefore returns a flow with the topics whose records cause those of k.
func (a *analysis) topicsBefore(k *dag.SinkNode) (all flow) {
	for _, source := range a.graph.Merged(k.From).Sources {
		all = all.with(a.flows[source])
	}
	return all
}

// hasKeyOf reports whether two results of way[0] have the same key after all operators of way and a
// last key change, which may be nil, exactly if they had the same key at first.
func (a *analysis) hasKeyOf(way []*dag.OperatorNode, last *dag.KeyChange) bool {
	// determined is a pair with the same key at the end. needed has the parts from which that key is made.
	determined, needed := sameKey().before(last), readsOf(last, [][]string{wholeKey})
	for _, o := range slices.Backward(way[1:]) {
		determined.equal = a.equalInputs(o, determined.equal)
		determined, needed = determined.before(o.Key), readsOf(o.Key, a.madeFrom(o, needed))
	}

	first := way[0]
	determined.needsKey = true
	if !determined.before(first.Key).together() {
		return false
	}
	own := sameKey()
	if first.Key != nil {
		own.equal = append(own.equal, slices.DeleteFunc(steps.KeptPaths(first.Key.Program), isOfKey)...)
	}
	return own.hasAll(needed)
}

// readsOf returns the parts from which the given ones are made by a key change, which may be nil.
func readsOf(k *dag.KeyChange, parts [][]string) [][]string {
	if k == nil || !slices.ContainsFunc(parts, isOfKey) {
		return parts
	}
	return slices.Concat(slices.DeleteFunc(slices.Clone(parts), isOfKey), readBy(k.Program))
}

// madeFrom returns the parts of its input from which the map o makes the given ones.
func (a *analysis) madeFrom(o *dag.OperatorNode, parts [][]string) (inputs [][]string) {
	for _, path := range parts {
		switch e := a.expressionOf(o, path[0]); {
		case e != nil:
			inputs = append(inputs, readBy(e)...)
		case isOfKey(path), o.KeepsFields() && len(a.equalInputs(o, [][]string{path})) == 1:
			inputs = append(inputs, path)
		default:
			inputs = append(inputs, unknown)
		}
	}
	return inputs
}
