package recompute

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// Suppose that the table shops feeds a count and a changed reader that needs the history of the
// table. No backfill can compute that reader, so the table must start empty, and the count with it.
// The user then sees three losses with one cause. This file finds the steps that must lose their
// state together, and names the cause. It marks the count's loss as collateral, which means that
// the count alone could have continued. Messages do not list such a loss while they list its cause,
// because the user may still avoid both.
//
// ../../doc.go defines "backfill".

// Obstacle is an operator, or the input of a sink, that a backfill cannot compute.
type Obstacle struct {
	// Stream names that operator or input, and cause tells why no backfill can compute it.
	Stream string
	cause  error
}

// Obstacles lists the obstacles that one call of planBackfill has met.
type Obstacles []Obstacle

// Follows reports whether the results of a step reach the obstacle.
func (o Obstacle) Follows(now *blueprint.Blueprint, step string) bool {
	return now.Reaches(stepname.Owner(step), []string{o.Stream})
}

// concerns reports whether a step belongs to the obstacle, or lies upstream or downstream of it.
func (o Obstacle) concerns(now *blueprint.Blueprint, step string) bool {
	return o.Follows(now, step) || now.Reaches(o.Stream, []string{stepname.Owner(step)})
}

// tiedSteps returns the steps whose state can only continue together with that of an obstacle. A
// reader is tied to its tables, and a table to all its readers, so the search repeats until it
// finds no further step.
func (all Obstacles) tiedSteps(now *blueprint.Blueprint) []blueprint.OperatorBlueprint {
	tied := map[string]bool{}
	for _, o := range all {
		tied[o.Stream] = true
		if table, _ := inspect.TablePath(now, o.Stream); table != "" {
			tied[table] = true
		}
	}

	for found := 0; found < len(tied); {
		found = len(tied)
		for _, o := range now.Operators {
			for _, table := range o.Mirrors {
				if tied[o.Name] || tied[table] {
					tied[o.Name], tied[table] = true, true
				}
			}
		}
	}

	isFree := func(o blueprint.OperatorBlueprint) bool { return !tied[o.Name] }
	return slices.DeleteFunc(slices.Clone(now.Operators), isFree)
}

// explain notes each cause at the first loss that it concerns, and sets Change.Collateral. list has
// the final transitions. planned has those of the first try to plan a backfill, which found the
// obstacles. A loss is collateral if its step is on no path through an obstacle, and would have
// lost nothing in planned.
func (all Obstacles) explain(now *blueprint.Blueprint, list, planned decision.List) {
	for _, o := range all {
		i := slices.IndexFunc(list, func(t decision.Transition) bool { return t.Changes[0].Loses && o.concerns(now, t.To) })
		if i >= 0 {
			list[i].Note("its stored rows are not enough to recompute the results, because " + o.cause.Error())
		}
	}

	for i, t := range list {
		concerned := slices.ContainsFunc(all, func(o Obstacle) bool { return o.concerns(now, t.To) })
		t.Changes[0].Collateral = t.Changes[0].Loses && !concerned && len(planned[i].Losses()) == 0
	}
}
