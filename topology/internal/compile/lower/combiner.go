package lower

import (
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/verb"
)

// A combiner pre-aggregates before records move to other subtasks. If a batch has 500 orders of one
// shop, a count then sends one partial result in place of 500 records:
//
//	total.key -> total.combine -> (exchange by key) -> total

// combine adds the combiner of o to each of its inputs, if records may move to other subtasks. It
// replaces the elements of inputs. v tells which JSON values the combiner validates.
func (p *planner) combine(o *dag.OperatorNode, inputs []*stream, v dag.Validation) {
	c := o.Compiled.Combiner
	// A stream on the main route is in the subtasks of its keys already.
	moves := p.plan.Subtasks > 1 && slices.ContainsFunc(inputs, func(s *stream) bool { return s.route != mainRoute })
	if c == nil || !c.Enabled || !moves {
		return
	}
	build := p.combiner(o, v)
	for i, in := range inputs {
		inputs[i] = p.append(in, physical.Step{
			Name: o.Name + stepname.Combine, Role: dag.RoleCombine, Does: "pre-aggregate the keys that repeat in a batch",
			New: build, Combiner: true, Entrance: true,
		})
		// Remove the on_error policies that append has just noted for the step.
		p.rejects = p.rejects[:len(p.rejects)-1] // a combiner rejects nothing
	}
}

// combiner returns the builder of the combiner that o has.
func (p *planner) combiner(o *dag.OperatorNode, v dag.Validation) dag.Builder {
	return p.setUp(func(ctx dag.OperatorContext) (verb.Operator, error) {
		return o.Compiled.Combiner.New(dag.CombinerContext(ctx, o))
	}, v, &o.In)
}

// partials returns the prefix under which a checkpoint files the in-flight partial results for o,
// or "". It has a hash of their format, so that an edited aggregate cannot misread them.
func partials(o *dag.OperatorNode) string {
	if o.Compiled.Combiner == nil {
		return ""
	}
	return fmt.Sprintf("%s%016x for ", physical.PartialsPrefix, xxhash.Sum64String(o.Compiled.Combiner.Form))
}
