package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/migrate/recompute"
)

// If an edit cannot keep the stored state, the job refuses to start. Its error always offers
// --drop-state, which loses data. This file finds a better way for three common edits:
//
//	a TTL is removed                 keep it, with a length of 100 years
//	a source loses its event time    keep its WATERMARK
//	a table would have to be reread  declare its topic a second time, for the new query alone
//
// ../../doc.go defines "transition".

// adviseLongTTL sets Transition.Remedy for the state that a job loses because a TTL is gone. That
// includes the losses downstream. The remedy names the query by its topic, because the author of a
// script does not know the names of steps.
func adviseLongTTL(before, now *blueprint.Blueprint, list decision.List) {
	if now.Graph() == nil {
		return
	}

	for _, cause := range list {
		topic := topicWithoutTTL(before, now, &cause)
		if topic == "" {
			continue
		}

		for i := range list {
			t := &list[i]
			if len(t.Losses()) > 0 && before.Reaches(cause.From, []string{stepname.Owner(t.Name())}) {
				t.Remedy = "keep the state with the TTL '36500 d' for the query that writes to " + topic +
					", in SET 'table.exec.state.ttl' or in its STATE_TTL hint (in a pipeline file, ttl: 36500d)"
			}
		}
	}
}

// topicWithoutTTL returns a topic that the stored operator of t has written with a TTL, and that is
// now written without that TTL. It returns "" if there is none. A topic does not count if a new
// operator with a TTL feeds it, as after a rename.
func topicWithoutTTL(before, now *blueprint.Blueprint, t *decision.Transition) string {
	if !inspect.HasTTL(now, before.Operator(t.From)) || inspect.HasTTL(now, now.Operator(t.To)) {
		return ""
	}

	for _, sink := range now.Sinks {
		// replaces is true for a new operator with a TTL that feeds the sink.
		replaces := func(o blueprint.OperatorBlueprint) bool {
			return before.Operator(o.Name) == nil && inspect.HasTTL(now, &o) && now.Reaches(o.Name, sink.From)
		}
		wrote := before.Reaches(t.From, inspect.WrittenTo(before, sink.Topic))
		if wrote && !slices.ContainsFunc(now.Operators, replaces) {
			return sink.Topic
		}
	}
	return ""
}

// The next two remedies are for SQL jobs, which they recognize by the setting FollowRenames. The
// names of operators are generated there, so the remedies name only sources and sinks, which are
// the tables of a script.

// adviseEventTime sets Transition.Remedy for the state that is lost with the event time of a
// source. It skips a step with History.GivenUp. Such a step loses its state to another rule, as
// when its input table starts empty, so keeping the event time would not save it.
func adviseEventTime(before, now *blueprint.Blueprint, list decision.List) {
	if now.Graph() == nil || !now.Settings().FollowRenames {
		return
	}

	for i := range list {
		t := &list[i]
		owner := stepname.Owner(t.Name())
		// The remedy is for a stored step that loses state, and whose records lack event times in
		// the new plan.
		if t.From == "" || len(t.Losses()) == 0 || t.History.GivenUp || inspect.CarriesEventTimes(now, []string{owner}) {
			continue
		}

		state, _ := blueprint.StateOf(now.Verbs(), before.Operator(t.From)) // Compare reports the error
		// The step had event time, and its input no longer has it. That is the likely cause of the
		// loss.
		if stored, ok := state.(dag.TimeNeutral); ok && stored.HasEventTime() {
			t.Remedy = cmp.Or(t.Remedy, "keep the event time of the tables: keep their WATERMARK, and "+
				"SET 'weir.event_time' = 'declared' (in a pipeline file, keep time)")
		}
	}
}

// adviseOwnInput sets Transition.Remedy for the tables that start empty although their input is not
// read again (Resuming). It does nothing if any transition has a remedy already.
//
// Suppose that a new query needs the history of shops, so no backfill can compute it: it is
// blocked. shops.rows must then start empty, and an old query over shops loses its state too. The
// advice is to declare the topic again for the new query alone. So it must name the sinks of the
// new query, and not those of the old one. It names the sinks downstream of each blocked reader. If
// an emptied table has no blocked reader downstream, it also names the sinks downstream of that
// table.
func adviseOwnInput(now *blueprint.Blueprint, list decision.List, blocked recompute.Obstacles) {
	advised := slices.ContainsFunc(list, func(t decision.Transition) bool { return t.Remedy != "" })
	if advised || !now.Settings().FollowRenames {
		return
	}

	var resuming, causes []string
	for _, o := range blocked {
		causes = append(causes, o.Stream)
	}
	// A Collateral table is no cause: it loses its state only together with another. Follows
	// reports whether a blocked reader lies downstream of a table. Changes[0] exists, because the
	// first change of a transition describes the step itself.
	for _, t := range list {
		if len(t.Resuming) == 0 || t.Changes[0].Collateral {
			continue
		}

		resuming = append(resuming, t.Resuming...)
		if !slices.ContainsFunc(blocked, func(o recompute.Obstacle) bool { return o.Follows(now, t.To) }) {
			causes = append(causes, stepname.Owner(t.To))
		}
	}

	for i := range list {
		if len(list[i].Resuming) > 0 && len(resuming) > 0 {
			list[i].Remedy = ownInput(now, resuming, sinksBehind(now, causes))
		}
	}
}

// sinksBehind returns the names of the sinks that any of streams reaches.
func sinksBehind(b *blueprint.Blueprint, streams []string) (names []string) {
	for _, sink := range b.Sinks {
		if slices.ContainsFunc(streams, func(name string) bool { return b.Reaches(name, sink.From) }) {
			names = append(names, sink.Name)
		}
	}
	return names
}

// ownInput words the remedy of adviseOwnInput. resuming names the sources and operators that
// continue upstream of the emptied tables, and sinks names those that need their own input. If
// resuming has an operator, and not only sources, the text also tells the user to rename the sinks.
func ownInput(now *blueprint.Blueprint, resuming, sinks []string) string {
	var sources []string
	for _, s := range now.Sources {
		if slices.Contains(resuming, s.Name) {
			sources = append(sources, s.Name)
		}
	}

	targets := strings.Join(sinks, " and ")
	remedy := "read the input of " + targets + " again: copy the declaration of " + strings.Join(sources, " and ") +
		" and of each view in between under a new name, and use the copies only for " + targets
	if slices.ContainsFunc(resuming, func(name string) bool { return now.Source(name) == nil }) {
		remedy += ", which you rename too"
	}
	remedy += "; prefer a new topic, because the old one keeps the rows that the new query lacks"
	return remedy + "; weir plan --against checkpoint then prints the flags that this needs"
}
