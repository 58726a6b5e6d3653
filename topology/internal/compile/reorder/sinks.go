package reorder

import (
	"slices"
	"time"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
)

// One INSERT writes the payments of a topic of events to an upsert table, and another the shipments.
// Each may keep its own order, and yet a payment can replace the shipment that has followed it. So the
// inputs of sinks share one step if they lead from the same topic to the same topic.

// SinkStep returns the name of the step for one input of a sink, unless Plan.Shared has another.
func SinkStep(k *dag.SinkNode, from string) string {
	if len(k.From) > 1 {
		return "sink." + k.Name + "." + from + ".positions"
	}
	return "sink." + k.Name + ".positions"
}

// TopicStep returns the name of the step for one topic of a sink that chooses among several.
func TopicStep(k *dag.SinkNode, from, topic string) string { return SinkStep(k, from) + ".to." + topic }

// writers is one input of an upsert sink, or several whose records are compared with each other.
type writers struct {
	topic string
	// inputs has the SinkStep of each.
	inputs []string
	flow   flow
	// period is the longest value of keep_positions, or 0.
	period time.Duration
	// overtakes is true if the records of a key can arrive out of order.
	overtakes bool
	// alone is true for an input that cannot share a step.
	alone bool
}

// meets reports whether a record of w can overtake one of other.
func (w writers) meets(other writers) bool {
	return w.topic == other.topic && !w.alone && !other.alone && w.flow.sharesTopic(other.flow)
}

// with unites w with writers that it meets.
func (w writers) with(other writers) writers {
	both := w.flow.with(other.flow)
	both.scatteredRows = both.rows
	return writers{
		topic: w.topic, inputs: slices.Concat(w.inputs, other.inputs), flow: both,
		period: max(w.period, other.period), overtakes: true,
	}
}

// findWriters returns the inputs of upserts whose records have positions.
func (a *analysis) findWriters() (all []writers) {
	for i := range a.graph.Sinks {
		k := &a.graph.Sinks[i]
		for input, from := range k.From {
			switch {
			case !a.upserts(k) || !a.flows[from].single:
			case k.Route == nil:
				all = unite(all, a.writerOf(k, input))
			default:
				all = append(all, a.writersByTopic(k, input)...)
			}
		}
	}
	return all
}

// writersByTopic describes one input of a sink that chooses a topic for each record. A key stands for
// a row in each topic, so each gets a step. The topics of a pattern are unknown here, and get none.
// Neither do records that have left the key groups of their keys before the topics part.
func (a *analysis) writersByTopic(k *dag.SinkNode, input int) (all []writers) {
	if set := k.Inputs[input].Attributes; set != nil && set.Repartitions() {
		return nil
	}
	for _, topic := range k.NamedTopics() {
		w := a.writerOf(k, input)
		w.topic, w.inputs, w.alone = topic, []string{TopicStep(k, k.From[input], topic)}, true
		all = append(all, w)
	}
	return all
}

// unite adds w to a list, in place of those that it meets.
func unite(list []writers, w writers) (united []writers) {
	for _, earlier := range slices.Backward(list) {
		if earlier.meets(w) {
			w = earlier.with(w)
		} else {
			united = append(united, earlier)
		}
	}
	slices.Reverse(united)
	return append(united, w)
}

// writerOf describes one input of k.
func (a *analysis) writerOf(k *dag.SinkNode, input int) writers {
	from := k.From[input]
	w := writers{
		topic: k.Topic, inputs: []string{SinkStep(k, from)}, flow: a.flows[from],
		overtakes: !a.inOrder(from, sameKey().before(k.Inputs[input].Key)),
		alone:     a.flows[from].ownOrder || !mayShare(k),
	}
	if period := k.Encoding.KeepPositions; period != nil {
		w.period = *period
	}
	return w
}

// mayShare reports whether the finished records of k can pass a step with state. They must not be held
// for a checkpoint, and their key groups must follow from the bytes of their keys.
func mayShare(k *dag.SinkNode) bool {
	return !k.Encoding.NetChanges && k.Encoding.Partitioner == "" && !schemas.IsFormat(k.Encoding.KeyFormat)
}

// addWriters adds a step for w if it needs one. Streams that have passed no state gain none.
func (a *analysis) addWriters(w writers) {
	if !w.overtakes || !w.flow.stateful {
		return
	}

	step := w.inputs[0]
	if len(w.inputs) > 1 {
		step += ".shared"
		for _, input := range w.inputs {
			a.plan.Shared[input] = step
		}
	}
	a.addUpsert(step, w.flow, w.period)
}

// upserts reports whether each record of k replaces the row of its key, and positions may decide that.
func (a *analysis) upserts(k *dag.SinkNode) bool {
	if period := k.Encoding.KeepPositions; period != nil {
		return *period > 0
	}
	return a.graph.WritesRows(k)
}
