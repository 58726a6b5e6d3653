package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// redundant reports whether the state of a removed step follows from state that continues.
func redundant(before, now *blueprint.Blueprint, list []Transition, step *blueprint.OperatorBlueprint) bool {
	p := backfillPlanner{before: before, now: now, list: list}
	return blueprint.GraphOf(now) != nil && p.derived(step.Name)
}

// derived reports whether a stored step has only what a backfill can compute again from the tables
// that continue. Removing it then loses nothing.
func (p *backfillPlanner) derived(step string) bool {
	verbs := blueprint.VerbsOf(p.now)
	computed := func(o *blueprint.OperatorBlueprint) bool {
		return p.kindOf(p.before, makerOf(verbs, p.before, o.Name)) == tableMaker
	}
	if !computed(p.before.Operator(step)) || p.leavesKeys(step) || p.followsExpiry(p.before, stepname.Owner(step)) {
		return false
	}

	origins := blueprint.Skipping(p.before, []string{stepname.Owner(step)}, func(o *blueprint.OperatorBlueprint) bool {
		return computed(o) || p.before.Operator(o.Name+stepname.Rows) == nil
	})
	return !slices.ContainsFunc(origins, func(origin string) bool {
		table := origin + stepname.Rows
		return !slices.ContainsFunc(p.list, func(t Transition) bool { return t.From == table && t.continues })
	})
}

// leavesKeys reports whether a removed table has keys in a topic that the pipeline still writes, and
// no scan takes them over.
func (p *backfillPlanner) leavesKeys(step string) bool {
	if p.before.Operator(step).StateKind != stage.Rows {
		return false
	}

	fromStep := func(stream string) bool {
		table, _ := tablePath(p.before, stream)
		return table == step
	}
	return slices.ContainsFunc(p.now.Sinks, func(k blueprint.SinkBlueprint) bool {
		inherits := func(t Transition) bool {
			return slices.ContainsFunc(t.former, func(f formerTable) bool { return f.topic == k.Topic })
		}
		return slices.ContainsFunc(writtenTo(p.before, k.Topic), fromStep) && !slices.ContainsFunc(p.list, inherits)
	})
}
