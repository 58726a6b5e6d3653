package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// adviseLongTTL sets Transition.Remedy for the state that a job loses because a TTL is gone. The
// author of a script knows its tables, and not the names of its steps.
func adviseLongTTL(before, now *blueprint.Blueprint, list []Transition) {
	if blueprint.GraphOf(now) == nil {
		return
	}

	for _, cause := range list {
		topic := topicWithoutTTL(before, now, &cause)
		if topic == "" {
			continue
		}

		for i := range list {
			t := &list[i]
			if len(t.Losses()) > 0 && blueprint.Reaches(before, cause.From, []string{stepname.Owner(t.Name())}) {
				t.Remedy = "keep the state with the TTL '36500 d' for the query that writes to " + topic +
					", in SET 'table.exec.state.ttl' or in its STATE_TTL hint (in a pipeline file, ttl: 36500d)"
			}
		}
	}
}

// topicWithoutTTL returns a topic that the stored operator of t has written with a TTL, and that is
// now written without that TTL. It returns "" if there is none.
func topicWithoutTTL(before, now *blueprint.Blueprint, t *Transition) string {
	if !hasTTL(now, before.Operator(t.From)) || hasTTL(now, now.Operator(t.To)) {
		return ""
	}

	for _, sink := range now.Sinks {
		replaces := func(o blueprint.OperatorBlueprint) bool {
			return before.Operator(o.Name) == nil && hasTTL(now, &o) && blueprint.Reaches(now, o.Name, sink.From)
		}
		wrote := blueprint.Reaches(before, t.From, writtenTo(before, sink.Topic))
		if wrote && !slices.ContainsFunc(now.Operators, replaces) {
			return sink.Topic
		}
	}
	return ""
}

// hasTTL reports whether the state of o describes a TTL. o may be nil.
func hasTTL(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	if o == nil {
		return false
	}

	state, _ := blueprint.StateOf(blueprint.VerbsOf(now), o) // Compare reports the error
	expiring, ok := state.(interface{ HasTTL() bool })
	return ok && expiring.HasTTL()
}
