package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
)

// An edit or a newer release can make a sink write net changes, that is, only the last row of each
// key in a checkpoint. A consumer that relied on every update must learn of that, so this file
// finds those sinks.

// firstNettingVersion is the first plan version in which a sink can write net changes by default. A
// plan of this version does not yet list the topics that get net changes; only those of later
// versions do.
const firstNettingVersion = 2

// NewlyNettedText tells what NewlyNetted means for a sink.
const NewlyNettedText = "Only the last record of each key in a checkpoint is written. " +
	"If a consumer needs every update, set emit ('weir.emit' in SQL) to every_update."

// NewlyNetted names the sinks of g that write net changes to a topic that received every update under
// the stored plan.
//
// An old plan does not tell which topics got net changes, so two cases are assumed to be no change.
// One is a sink that asks for net changes itself. The other is a plan of firstNettingVersion in
// which the operators upstream of the sink are as they are now, so that the same default has
// applied.
func NewlyNetted(g *Graph, stored []byte) (sinks []string) {
	before, err := ParseBlueprint(stored)
	if err != nil {
		return nil // the comparison of the state reports the error
	}
	version, _ := PlanVersionOf(stored) // ParseBlueprint has read it

	inner := g.inner()
	netted := netting.Decide(inner)
	for i := range inner.Sinks {
		k := &inner.Sinks[i]
		sameTopic := func(was blueprint.SinkBlueprint) bool { return was.Topic == k.TopicLabel() }
		// The empty cases need no warning: the sink writes every update, the topic is new, the topic
		// got net changes already, or one of the two assumptions above applies.
		switch {
		case !netted.WritesNet(k), !slices.ContainsFunc(before.Sinks, sameTopic):
		case before.IsNetted(k.TopicLabel()):
		case version <= firstNettingVersion && k.Encoding.NetChanges: // such a plan does not tell
		case version == firstNettingVersion && netted.Nets(k) && !hasNewOperator(before, g.Blueprint(), k):
		default:
			sinks = append(sinks, k.Name)
		}
	}
	return sinks
}

// hasNewOperator reports whether an operator upstream of k is new, or has another key or other
// inputs.
func hasNewOperator(before, now *Blueprint, k *dag.SinkNode) bool {
	return slices.ContainsFunc(now.Operators, func(is blueprint.OperatorBlueprint) bool {
		was := before.Operator(is.Name)
		isNew := was == nil || was.Key != is.Key || !slices.Equal(was.From, is.From)
		return isNew && now.Reaches(is.Name, k.From)
	})
}
