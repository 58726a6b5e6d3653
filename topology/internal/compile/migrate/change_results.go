package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A stage that sorts only for a sink holds finished records; see stage.State.Encoded. They are results of the
// old pipeline, and need only their topic.

// encodingOf returns stage.State.Encoded of a step, or "". o may be nil.
func encodingOf(o *blueprint.OperatorBlueprint) string {
	if o == nil || o.StateKind != stage.Order {
		return ""
	}
	state, _ := blueprint.StateOf(nil, o) // Compare reports the error
	if s, ok := state.(*stage.State); ok {
		return s.Encoded
	}
	return ""
}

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
		*t = Transition{From: t.From, To: t.To, Empty: true}
		t.forwarded = &forwarding{step: t.From, topic: topic}
		t.add("", verb.Migrated, false, "any waiting records are written first, as the old pipeline has made them")
	case p.redirectsResults():
		t.giveUp("its waiting records are encoded for the topic %s, which the pipeline no longer writes; "+
			"to keep them, write both topics until those records have left", topic)
		t.wasQueue = true
	case t.continues:
		t.note("any records that wait for the topic " + topic + " go to the new topic")
	}
}
