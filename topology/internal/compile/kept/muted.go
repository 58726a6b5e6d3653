package kept

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// A replay runs the whole plan, although the kept queries will continue from their former state. If
// orders feeds both a replayed sum and a kept query that calls a service, the replay would repeat
// each call for nothing. So the first step that only the kept query uses is muted, and all steps
// downstream of it.
//
// ../doc.go defines "sorted copy".

// Muted returns the targets of p (steps, edges and outputs) whose records reach only kept topics,
// and steps that will restore their former state. A replay gives them no records, so that their
// steps neither fail nor call a service.
func Muted(p *physical.Plan, d Division) map[physical.Target]bool {
	if len(d.Topics) == 0 {
		return nil
	}

	r := router{Division: d, plan: p, known: map[physical.Target]reach{}}
	for _, s := range p.Sources {
		r.ofAll(s.Out)
	}
	muted := map[physical.Target]bool{}
	for t, outputs := range r.known {
		if outputs == keptOutput {
			muted[t] = true
		}
	}
	return muted
}

// reach is the set of the kinds of outputs downstream of a target.
type reach uint8

const (
	keptOutput reach = 1 << iota
	otherOutput
)

// router follows the targets of a plan to its outputs.
type router struct {
	Division
	plan  *physical.Plan
	known map[physical.Target]reach
}

// ofAll returns the kinds of outputs downstream of any of the targets, and caches those of each in
// known.
func (r *router) ofAll(targets []physical.Target) (outputs reach) {
	for _, t := range targets {
		if _, known := r.known[t]; !known {
			r.known[t] = r.of(t)
		}
		outputs |= r.known[t]
	}
	return outputs
}

// of returns the kinds of outputs downstream of one target, which is a step, an edge or an output.
func (r *router) of(t physical.Target) reach {
	switch {
	case t.Kind == physical.ToStep:
		return r.ofStep(&r.plan.Steps[t.Index])
	case t.Kind == physical.ToEdge:
		return r.ofAll(r.plan.Edges[t.Index].Out)
	case slices.Contains(r.Topics, r.plan.Outputs[t.Index].Topic):
		return keptOutput
	}
	return otherOutput
}

// ofStep returns the kinds of outputs downstream of a step. State that the replay must rebuild
// counts as otherOutput, even if all its readers are kept, as with the sorted copy of a shared
// table. The step for net changes is exempt, because it is empty at each checkpoint. So is that
// for positions, which matter only for records that are still in the job.
func (r *router) ofStep(s *physical.Step) reach {
	outputs := r.ofAll(s.Out)
	if s.Keyed && s.Role != dag.RoleNet && s.Role != dag.RolePositions && !r.Keeps(s.Name) {
		outputs |= otherOutput
	}
	return outputs
}
