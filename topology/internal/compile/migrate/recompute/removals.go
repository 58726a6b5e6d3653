package recompute

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Removing a count over a stream destroys numbers that the job cannot get back, and may be an
// accidental rename. It therefore needs --drop-state. Removing a count over a table that stays
// needs no consent, because a backfill could compute it again.
//
// ../../doc.go defines "backfill", "stage" and "transition".

// A step with state can be removed only if that state is obsolete, or follows from state that
// stays.
const removedStateIsRedundant decision.Rule = "RemovedStateIsRedundant"

// addRemovals adds a transition for each stored step that no step continues. A rename can remove a
// step too. Suppose that the operator "a" is renamed to "b", and the stored plan had another
// operator "b". That old "b" is replaced, and it gets a transition only if it had state.
func addRemovals(c *decision.Comparison) {
	// taken has the stored steps that need no transition of their own. replaced maps the name of a
	// replaced operator to the stored name of its replacement: "b" to "a" above.
	taken, replaced := map[string]bool{}, map[string]string{}
	for _, p := range c.Pairs {
		// Another stored operator had the name of this step. p.Was is not nil then: a step without a
		// former name in the stored plan would have been paired with that operator.
		if other := c.Before.Operator(p.Is.Name); other != nil && other != p.Was {
			taken[other.Name] = taken[other.Name] || !other.HasState()
			replaced[other.Name] = p.Was.Name
		}
		if p.Was != nil {
			taken[p.Was.Name] = true
		}
	}
	for i := range c.Before.Operators {
		if o := &c.Before.Operators[i]; !taken[o.Name] {
			c.List = append(c.List, removal(c.Before, c.Now, c.List, o, replaced[o.Name]))
		}
	}
}

// removal says what becomes of a stored step that no step continues. replacement is the stored
// operator that takes its name, or "".
func removal(
	before, now *blueprint.Blueprint, list decision.List, o *blueprint.OperatorBlueprint, replacement string,
) decision.Transition {
	names := diff.NamesOf(before, now)
	t := decision.Transition{From: o.Name, Empty: true}
	if o.StateKind == stage.Order {
		// The loss of this stage needs no consent if no record waits in it.
		t.Do(action.DropQueue{})
	}
	lose := func(reason string, args ...any) { t.Lose(removedStateIsRedundant, verb.Dropped, reason, args...) }

	switch _, err := blueprint.StateOf(now.Verbs(), o); {
	case err != nil:
		lose("%v", err)
	case !o.HasState():
		t.Report(verb.Dropped, "it was removed from the pipeline and had no state")
	case sequenceIsObsolete(o, before, now):
		t.Report(verb.Dropped, "no reader needs the stored order of the rows of %s",
			names.Step(stepname.Owner(o.Name)))
	case redundant(before, now, list, o):
		t.Report(verb.Dropped, "it was removed from the pipeline, and its state can be computed from the state that remains")
	// The step is a stage, and not an operator.
	case stepname.Owner(o.Name) != o.Name:
		lose("%s no longer has this step, whose task was to %s",
			names.Step(stepname.Owner(o.Name)), o.Does)
	case replacement != "":
		lose("the state of %s replaces it under this name", names.Step(replacement))
	// With this setting, which SQL jobs have, package match recognizes a rename by itself, but only
	// if little else changes.
	case now.Settings().FollowRenames:
		lose("it was removed from the pipeline; if it was renamed, " +
			"deploy the new name first and the other changes afterwards, and let a renamed table keep its topic")
	default:
		lose("it was removed from the pipeline; if it was renamed, "+
			"add previously: %s to the new operator to keep the state", o.Name)
	}
	return t
}

// sequenceIsObsolete reports whether a stored step is a Sequence stage whose state can be dropped
// without a loss.
//
// A count that does not wait for the watermark may emit the value 1 with the time 10:05, and then
// the value 2 with the time 10:00. A reader that sorts by time would end with 1. The Sequence stage
// prevents that: it stores the time 10:05, and moves the second result after the first. The stored
// times are needless if the results no longer have event time, or if no earlier result can be
// waiting downstream. They are also needless if the operator continues as its sorted copy, which
// never had the stage.
func sequenceIsObsolete(stored *blueprint.OperatorBlueprint, before, now *blueprint.Blueprint) bool {
	g := now.Graph()
	if g == nil || stored.StateKind != stage.Sequence {
		return false
	}

	owner := g.Operator(stepname.Owner(stored.Name))
	if owner == nil {
		return false
	}

	// If the edit removes the operator's table too, the rows that wait in that table never reach a
	// reader. So the table is left out of the search for waiting results below.
	if owner.Rows == nil {
		isTable := func(o blueprint.OperatorBlueprint) bool { return o.Name == owner.Name+stepname.Rows }
		before = before.Clone()
		before.Operators = slices.DeleteFunc(before.Operators, isTable)
	}

	// onlyInOriginal is true if the operator had a sorted copy that ran without the stage. If the
	// new plan keeps only that copy (OnlySorted), nothing needs the stage.
	onlyInOriginal := !stored.Copied && before.Operator(owner.Name).Copied
	return !owner.Out.Timed || onlyInOriginal && g.OnlySorted(owner.Name) ||
		!inspect.WaitsBehind(g.Verbs, before, owner.Name)
}

// redundant calls followsFromTables for a caller without a planner. It reports false if now has no
// graph.
func redundant(before, now *blueprint.Blueprint, list decision.List, step *blueprint.OperatorBlueprint) bool {
	p := planner{before: before, now: now, list: list}
	return now.Graph() != nil && p.followsFromTables(step.Name)
}

// followsFromTables reports whether a stored step has only what a backfill can compute again from
// the tables that continue. Removing it then loses nothing.
func (p *planner) followsFromTables(step string) bool {
	verbs := p.now.Verbs()
	computed := func(o *blueprint.OperatorBlueprint) bool {
		return p.kindOf(p.before, makerOf(verbs, p.before, o.Name)) == action.TableMaker
	}
	// The state is not redundant if no backfill can compute it, if a topic still needs its keys for
	// tombstones, or if rows have expired in it or upstream, because a scan would no longer find
	// those rows.
	if !computed(p.before.Operator(step)) || p.leavesKeys(step) || p.followsExpiry(p.before, stepname.Owner(step)) {
		return false
	}

	// Find the tables that a backfill would have to scan: walk upstream past each operator that can
	// be computed or stores no table. Wherever the walk ends, there must be a stored table that
	// keeps its state in this edit.
	origins := p.before.Skipping([]string{stepname.Owner(step)}, func(o *blueprint.OperatorBlueprint) bool {
		return computed(o) || p.before.Operator(o.Name+stepname.Rows) == nil
	})
	return !slices.ContainsFunc(origins, func(origin string) bool {
		table := origin + stepname.Rows
		return !slices.ContainsFunc(p.list, func(t decision.Transition) bool { return t.From == table && t.Continues() })
	})
}

// leavesKeys reports whether removing a table would leave stale rows in a topic that the pipeline
// still writes. The table knows which keys it has written there. Those rows are deleted only if the
// scan of another table inherits the keys (InheritKeys); see sink_keys.go.
func (p *planner) leavesKeys(step string) bool {
	if p.before.Operator(step).StateKind != stage.Rows {
		return false
	}

	fromStep := func(stream string) bool {
		table, _ := inspect.TablePath(p.before, stream)
		return table == step
	}
	return slices.ContainsFunc(p.now.Sinks, func(k blueprint.SinkBlueprint) bool {
		inherits := func(t decision.Transition) bool {
			ofTopic := func(f action.InheritKeys) bool { return f.Topic == k.Topic }
			return slices.ContainsFunc(action.All[action.InheritKeys](t.Actions), ofTopic)
		}
		return slices.ContainsFunc(inspect.WrittenTo(p.before, k.Topic), fromStep) && !slices.ContainsFunc(p.list, inherits)
	})
}
