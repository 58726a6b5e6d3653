package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A stage that sorts only for a sink holds finished records; see stage.State.Encoded. They are results of the
// old pipeline, and need only their topic.

// orderStateOf returns the state of a stage Order, or the zero value. o may be nil.
func orderStateOf(o *blueprint.OperatorBlueprint) *stage.State {
	if o != nil && o.StateKind == stage.Order {
		return stageStateOf(o)
	}
	return new(stage.State)
}

// stageStateOf returns a copy of the state of a stage, or the zero value.
func stageStateOf(o *blueprint.OperatorBlueprint) *stage.State {
	state, _ := blueprint.StateOf(nil, o) // Compare reports the error
	if s, ok := state.(*stage.State); ok {
		return s
	}
	return new(stage.State)
}

func encodingOf(o *blueprint.OperatorBlueprint) string { return orderStateOf(o).Encoded }

// sortsResults reports whether o is such a stage.
func sortsResults(o *blueprint.OperatorBlueprint) bool { return encodingOf(o) != "" }

// topicOfResults returns the topic of such a stage.
func topicOfResults(b *blueprint.Blueprint, step string) string {
	if _, sinks := readers(b, stepname.Owner(step)); len(sinks) == 1 {
		return sinks[0].Topic
	}
	return ""
}

// redirectsResults reports whether the sink of such a stage has both another topic and another encoding.
func (p operatorPair) redirectsResults() bool {
	return sortsResults(p.was) && sortsResults(p.is) && encodingOf(p.was) != encodingOf(p.is) &&
		topicOfResults(p.before, p.was.Name) != topicOfResults(p.now, p.is.Name)
}

// forwardResults saves the records of each such stage that does not continue with its topic.
func (r *backlogRules) forwardResults() {
	for i := range r.list {
		if t := &r.list[i]; sortsResults(r.before.Operator(t.From)) {
			r.forwardResultsOf(t)
		}
	}
}

func (r *backlogRules) forwardResultsOf(t *Transition) {
	p := operatorPair{r.before, r.now, r.before.Operator(t.From), r.now.Operator(t.To)}
	topic, sorter := topicOfResults(r.before, t.From), stepname.Owner(t.From)
	dropped := slices.Contains(r.before.Dropping, t.From) || slices.Contains(r.before.Dropping, sorter)

	switch {
	case t.continues && topicOfResults(r.now, t.To) == topic, !t.continues && dropped:
	case writtenTo(r.now, topic) != nil:
		r.forwardTo(t, topic)
	case t.continues && !p.redirectsResults():
		t.note("any records that wait for the topic " + topic + " go to the new topic")
	case dropped:
		t.giveUp("its waiting records are encoded for the topic %s, which the pipeline no longer writes", topic)
	default:
		r.forwardWithoutSink(t, topic)
	}
}

// forwardWithoutSink saves the records for a topic that the pipeline has lost. Nothing delivers from there, so a
// destination that continues with a new topic takes them over.
func (r *backlogRules) forwardWithoutSink(t *Transition, topic string) {
	heirs := r.sameDestination(t.From)
	continues := len(heirs) > 0
	if !continues {
		heirs = r.graph.ReadingBack()
	}
	for _, k := range heirs {
		if writtenTo(r.before, k.Topic) == nil && r.continuesDelivery(t.From, k) {
			r.forwardTo(t, k.Topic)
			t.note("they go to the new topic " + k.Topic)
			return
		}
	}

	if continues {
		t.giveUp("its waiting records are encoded for the topic %s, so the destination of %s would lack them; "+
			"to keep them, write both topics until those records have left", topic, r.name(heirs[0].Name))
		t.wasQueue = true
		return
	}
	r.forwardTo(t, topic)
	t.add("", verb.Migrated, false, "its waiting records go to the former topic %s, but not on to a database or "+
		"another destination", topic)
	t.Changes[1].Warning = true
	t.forwarded.losesSink = true
}

// AdviseDrops adds the flag --drop-state to each warning of records for a former topic. dropName
// returns the value of the flag for a step, which depends on the stored entries.
func AdviseDrops(list []Transition, dropName func(step string) string) {
	for _, t := range list {
		if t.forwarded != nil && t.forwarded.losesSink {
			t.Changes[1].Reason += "; if another job continues with the same records, pass --drop-state=" +
				dropName(t.forwarded.step) + ", or both write them"
		}
	}
}

// sameDestination returns the sinks that may deliver to the place that a stored stage sorts for. Only the place of a
// PostgreSQL sink has a name, so another sink must also have a new topic.
func (r *backlogRules) sameDestination(step string) []*dag.SinkNode {
	was := orderStateOf(r.before.Operator(step)).Destination
	return slices.DeleteFunc(r.graph.ReadingBack(), func(k *dag.SinkNode) bool {
		place, table := dag.DescribeDestination(k)
		return place != was || table == "" && writtenTo(r.before, k.Topic) != nil
	})
}

// continuesDelivery reports whether k writes the table of a stored stage, or sorts the same rows in the same encoding.
func (r *backlogRules) continuesDelivery(step string, k *dag.SinkNode) bool {
	was, is := r.before.Operator(step), r.now.Operator(k.From[0]+stepname.Order)
	if _, table := dag.DescribeDestination(k); table != "" && table == orderStateOf(was).DeliveredTable {
		return true
	}

	inputs := &paths{from: r.before, to: r.now, stopAtAggregates: true}
	return encodingOf(was) == encodingOf(is) &&
		inputs.sameInputs(r.before.Operator(stepname.Owner(step)).From, r.now.Operator(k.From[0]).From)
}

func (r *backlogRules) forwardTo(t *Transition, topic string) {
	*t = Transition{From: t.From, To: t.To, Empty: true}
	t.forwarded = &forwarding{step: t.From, topic: topic, upserts: blueprint.DeclaresUpserts(r.before, topic)}
	t.add("", verb.Migrated, false, "any waiting records are written first, as the old pipeline has made them")
}
