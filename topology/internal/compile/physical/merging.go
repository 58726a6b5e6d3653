package physical

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// A step that merges holds its results until the barrier, and passes on only the last one of each
// key. lower/batch.go chooses the steps that may. Whether they do is decided for each attempt, and
// does not change the description of the plan.

// AllowMerging marks a step whose intermediate results no output needs. merger builds the operator
// through which those results pass. It is nil if the verb itself merges them.
func (s *Step) AllowMerging(merger func(dag.OperatorContext) verb.Operator) {
	s.merges, s.merger = true, merger
}

// ForbidMergingBefore undoes AllowMerging for the given steps, and for all that lead to them.
func (p *Plan) ForbidMergingBefore(steps map[int]bool) {
	if len(steps) == 0 {
		return
	}

	for i := range p.Steps {
		if s := &p.Steps[i]; s.merges && (steps[i] || leadsTo(p, s.Out, steps)) {
			s.merges, s.merger = false, nil
		}
	}
}

// Merges reports whether step i merges in this attempt. aligned is true if no barrier can become
// unaligned. A merging step emits its results just before it passes the barrier on, and an
// unaligned barrier would overtake them. No step merges during a backfill, or with Plan.Unmerged,
// as in weir test or in a search for the record behind an error.
//
// Nor does a step merge if it leads to a topic that may have rows which the state does not explain;
// see package inherited.
func (p *Plan) Merges(i int, aligned bool) bool {
	if !p.Steps[i].merges || !aligned || p.Unmerged || p.OutputsInherited || p.Backfill != nil {
		return false
	}
	return len(p.InheritedTopics) == 0 || !reaches(p, p.Steps[i].Out, func(t Target) bool {
		return t.Kind == ToOutput && slices.Contains(p.InheritedTopics, p.Outputs[t.Index].Topic)
	})
}

// MarkMergeableOutputs sets Output.Mergeable. Call it once the steps that may merge are final.
func (p *Plan) MarkMergeableOutputs() {
	var merging []Target
	for i := range p.Steps {
		if p.Steps[i].merges {
			merging = append(merging, p.Steps[i].Out...)
		}
	}

	reaches(p, merging, func(t Target) bool {
		if t.Kind == ToOutput && !p.Outputs[t.Index].DeadLetter {
			p.Outputs[t.Index].Mergeable = true
		}
		return false // visit all targets
	})
}

// NewMerger returns the operator through which the results of a step pass, or nil. It has no state.
func (s *Step) NewMerger(ctx dag.OperatorContext) verb.Operator {
	if s.merger == nil || !ctx.Merges {
		return nil
	}
	return s.merger(ctx)
}

// HandlesMerged reports whether step i may get or make a row that stands for several changes. That
// holds downstream of a step that merges, and for a step whose verb merges its own results.
func (p *Plan) HandlesMerged(i int, aligned bool) bool {
	var targets []Target
	for at := range p.Steps {
		switch {
		case !p.Merges(at, aligned):
		// The verb of step i merges by itself. With a merger, the merging comes only after the
		// step.
		case at == i && p.Steps[i].merger == nil:
			return true
		default:
			targets = append(targets, p.Steps[at].Out...)
		}
	}
	return leadsTo(p, targets, map[int]bool{i: true})
}

// leadsTo reports whether records that go to targets can reach one of the steps.
func leadsTo(p *Plan, targets []Target, steps map[int]bool) bool {
	return reaches(p, targets, func(t Target) bool { return t.Kind == ToStep && steps[t.Index] })
}

// reaches reports whether records that go to targets can reach a target for which isGoal is true.
func reaches(p *Plan, targets []Target, isGoal func(Target) bool) bool {
	visited := map[Target]bool{}
	for queue := slices.Clone(targets); len(queue) > 0; queue = queue[1:] {
		t := queue[0]
		switch {
		case visited[t]:
		case isGoal(t):
			return true
		case t.Kind == ToStep:
			queue = append(queue, p.Steps[t.Index].Out...)
		case t.Kind == ToEdge:
			queue = append(queue, p.Edges[t.Index].Out...)
		}
		visited[t] = true
	}
	return false
}
