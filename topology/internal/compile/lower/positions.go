package lower

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/overtaken"
	"github.com/weirstream/weir/topology/internal/runtime/position"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file applies the decisions of package reorder, so that the order of a partition decides even
// if its records overtake each other in the job.

// positionsIn returns the reader of positions for one step. It must be called when the step is built,
// because only then does the plan know the IDs of its topics and its rewinds.
func positionsIn(plan *physical.Plan) *position.Reader {
	reader := position.NewReader(plan.Rewinds)
	for i := range plan.Sources {
		reader.AddSource(plan.Sources[i].Topic, plan.Sources[i].TopicID)
	}
	return reader
}

// withPositions makes the verb of o compare positions if it must. Its sorted copy goes by time.
func (p *planner) withPositions(o *dag.OperatorNode, build dag.Builder) dag.Builder {
	if !slices.Contains(p.reordered.Verbs, o.Name) || o.FollowsTime() {
		return build
	}
	return dag.Configure(build, func(setup *dag.StepSetup) { setup.Positions = positionsIn(p.plan) })
}

// indexRows adds the step that gives each result of o its index among those of its record, if a later
// step compares them.
func (p *planner) indexRows(o *dag.OperatorNode, s *stream) *stream {
	if !slices.Contains(p.reordered.Indexed, o.Name) {
		return s
	}
	return p.append(s, physical.Step{
		Name: o.Name + ".index", Role: dag.RoleNumber, Does: "note the position of each result",
		New: func(ctx dag.OperatorContext) (verb.Operator, error) {
			return step.NewEach(new(position.Indexer), ctx.Reject), nil
		},
	})
}

// dropOvertaken adds the step with the given name before an upsert, if that needs it.
func (p *planner) dropOvertaken(name string, s *stream) *stream {
	keep, needed := p.reordered.Upserts[name]
	if !needed {
		return s
	}

	st := physical.Step{
		Name: name, Role: dag.RolePositions, Does: "drop a record that a later one of its key has overtaken",
		Keyed: true, Timed: keep.ByWatermark,
		New: func(ctx dag.OperatorContext) (verb.Operator, error) {
			return overtaken.New(ctx.StepContext(name, overtaken.Tables()), positionsIn(p.plan), keep)
		},
	}
	st.SetPassive(true) // no source has to wait for another because of this step
	return p.append(p.move(name, s, mainRoute), st)
}
