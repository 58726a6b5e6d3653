package lower

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/topology/format"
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
	upsert, needed := p.reordered.Upserts[name]
	if !needed {
		return s
	}

	st := physical.Step{
		Name: name, Role: dag.RolePositions, Does: "drop a record that a later one of its key has overtaken",
		Keyed: true, Timed: upsert.Keep.ByWatermark,
		New: func(ctx dag.OperatorContext) (verb.Operator, error) {
			return overtaken.New(ctx.StepContext(name, overtaken.Tables()), positionsIn(p.plan), upsert.Keep)
		},
	}
	st.SetPassive(true) // no source has to wait for another because of this step
	return p.append(p.move(name, s, mainRoute), st)
}

// sharedStep has the inputs of sinks that share one step for their positions. They differ in their
// columns, so each is encoded before that step. From there on, all take one way to the topic.
type sharedStep struct {
	first   *dag.SinkNode
	chain   int
	encoded []*stream
}

// joinSharedStep encodes one input of k in the chain of the named step, which finishSharedSteps adds.
func (p *planner) joinSharedStep(step string, k *dag.SinkNode, input int) {
	name, in := inputName(k, k.From[input]), k.Inputs[input]
	s := p.sinkStream(k, k.From[input], in.Key)
	if in.Attributes != nil {
		s = p.attributes(name, in.Attributes, s)
	}

	shared := p.sharedSteps[step]
	if shared == nil {
		shared = &sharedStep{first: k, chain: p.chain(step)}
		p.sharedSteps[step] = shared
		p.output(k.Name, k.Topic, false) // the outputs keep the order of their sinks
	}
	shared.encoded = append(shared.encoded, p.encode(name, k, in, p.enter(step, s, mainRoute, shared.chain)))
}

// finishSharedSteps adds each shared step, and leads it to its topic.
func (p *planner) finishSharedSteps() {
	for _, step := range slices.Sorted(maps.Keys(p.sharedSteps)) {
		shared := p.sharedSteps[step]
		k, all := shared.first, union(shared.encoded, shared.chain)
		p.owner = dag.Owner{Kind: dag.SinkOwner, Name: k.Name}
		// The step takes any finished record, so that its in-flight records fit after each edit.
		all.shape, all.made, all.partial = format.Shape{}, false, ""
		p.endAt(k.Name, k.Topic, p.move("sink "+k.Name, p.dropOvertaken(step, all), p.routeTo(k.Topic)))
	}
}
