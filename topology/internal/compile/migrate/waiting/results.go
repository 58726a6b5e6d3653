package waiting

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that a query sorts payments by time for the topic sorted, and an edit changes or removes
// that query. The payments of the last few seconds still wait in the stage that sorts them, and
// will not be read from Kafka again. This file decides where they go: they stay in the stage, or
// the restore writes them before any new result, to their topic or to one that replaces it.
//
// A stage that sorts only for a sink holds finished records; see stage.State.Encoded. They are
// results of the old pipeline, and need only their topic.

// waitingResultsReachTheirDestination is the rule that waiting results must still reach the topic
// for which they were encoded, and the destination that this topic feeds, such as a database.
const waitingResultsReachTheirDestination decision.Rule = "WaitingResultsReachTheirDestination"

// forwardResults calls forwardResultsOf for each stored stage that sorts encoded results.
func (r *planner) forwardResults() {
	for i := range r.list {
		if t := &r.list[i]; inspect.SortsResults(r.before.Operator(t.From)) {
			r.forwardResultsOf(t)
		}
	}
}

// forwardResultsOf decides where the waiting results of one stage go.
func (r *planner) forwardResultsOf(t *decision.Transition) {
	p := diff.NewPair(r.before, r.now, r.before.Operator(t.From), r.now.Operator(t.To))
	topic, sorter := inspect.TopicOfResults(r.before, t.From), stepname.Owner(t.From)
	// dropped is true if the user has given up the state of the stage or of its owner.
	dropped := slices.Contains(r.before.Dropping, t.From) || slices.Contains(r.before.Dropping, sorter)

	switch {
	// The stage continues with its topic, or it ends and the user has dropped its state.
	case t.Continues() && inspect.TopicOfResults(r.now, t.To) == topic, !t.Continues() && dropped:
	// Some sink still writes the old topic, as after the removal of ORDER BY.
	case inspect.WrittenTo(r.now, topic) != nil:
		r.forwardTo(t, topic)
	// The topic changes. RedirectsResults is true if the encoding changes too. If it does not, the
	// results fit the new topic, and stay in the stage.
	case t.Continues() && !p.RedirectsResults():
		t.Note("any records that wait for the topic " + topic + " go to the new topic")
	case dropped:
		t.GiveUp(waitingResultsReachTheirDestination,
			"its waiting records are encoded for the topic %s, which the pipeline no longer writes", topic)
	default:
		r.forwardWithoutSink(t, topic)
	}
}

// forwardWithoutSink handles the records that wait for a topic that no sink writes any more. Weir
// no longer copies that topic to a destination such as PostgreSQL. So the records go to a new topic
// from which Weir delivers them in its place, if there is one. If the destination stays but cannot
// take them, they are a loss. Otherwise they go to the old topic, with a warning.
func (r *planner) forwardWithoutSink(t *decision.Transition, topic string) {
	// heirs are the sinks that may take the records. continues is true if the new pipeline may
	// still deliver to the old destination.
	heirs := r.sameDestination(t.From)
	continues := len(heirs) > 0
	if !continues {
		// Try all sinks that have a destination. Those read their own topic back to deliver it.
		heirs = r.graph.ReadingBack()
	}
	for _, k := range heirs {
		if inspect.WrittenTo(r.before, k.Topic) == nil && r.continuesDelivery(t.From, k) {
			r.forwardTo(t, k.Topic)
			t.Note("they go to the new topic " + k.Topic)
			return
		}
	}

	if continues {
		t.GiveUp(waitingResultsReachTheirDestination,
			"its waiting records are encoded for the topic %s, so the destination of %s would lack them; "+
				"to keep them, write both topics until those records have left", topic, r.name(heirs[0].Name))
		// The loss needs no consent if no record waits.
		t.Do(action.DropQueue{})
		return
	}
	r.forwardTo(t, topic)
	t.Report(verb.Migrated, "its waiting records go to the former topic %s, but not on to a database or "+
		"another destination", topic)
	// Changes[0] is from forwardTo. LosesSink tells later code that Changes[1] is this warning.
	t.Changes[1].Warning = true
	action.Get[*action.Forward](t.Actions).LosesSink = true
}

// sameDestination returns the sinks that may deliver to the destination for which a stored stage
// has sorted its results. A sink without a database table counts only if its topic is new, because
// its description does not identify its destination.
func (r *planner) sameDestination(step string) []*dag.SinkNode {
	was := inspect.OrderStateOf(r.before.Operator(step)).Destination
	return slices.DeleteFunc(r.graph.ReadingBack(), func(k *dag.SinkNode) bool {
		place, table := dag.DescribeDestination(k)
		return place != was || table == "" && inspect.WrittenTo(r.before, k.Topic) != nil
	})
}

// continuesDelivery reports whether k writes the database table for which a stored stage has
// sorted, or sorts the same rows in the same encoding.
func (r *planner) continuesDelivery(step string, k *dag.SinkNode) bool {
	was, is := r.before.Operator(step), r.now.Operator(k.From[0]+stepname.Order)
	if _, table := dag.DescribeDestination(k); table != "" && table == inspect.OrderStateOf(was).DeliveredTable {
		return true
	}

	inputs := &diff.Paths{From: r.before, To: r.now, StopAtAggregates: true}
	return inspect.EncodingOf(was) == inspect.EncodingOf(is) &&
		inputs.SameInputs(r.before.Operator(stepname.Owner(step)).From, r.now.Operator(k.From[0]).From)
}

// forwardTo empties the stage, and makes the restore write its records to a topic. Upserts is true
// if the stored SQL script has declared a primary key for that topic.
func (r *planner) forwardTo(t *decision.Transition, topic string) {
	t.StartEmpty(&action.Forward{Step: t.From, Topic: topic, Upserts: r.before.DeclaresUpserts(topic)})
	t.Report(verb.Migrated, "any waiting records are written first, as the old pipeline has made them")
}
