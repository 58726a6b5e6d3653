package lower

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/fuse"
	"github.com/weirstream/weir/topology/internal/runtime/combine"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A ROLLUP copies each row once for each grouping set, with an UNNEST. The optimizer rule
// fold_before_sets lets that step add up the rows of a batch first, and copy only the sums; see
// shortcut/subtotals.go. This file builds the step from the UNNEST and the combiner of the window
// behind it.
//
// The copies of a row all have the same origin, so the step NAME.number normally numbers them to
// tell them apart. The rule turns that step off. Both changes apply only with aligned checkpoints.
// An unaligned checkpoint could store partial results and unnumbered copies as in-flight records,
// which an edited window cannot use.
//
// ../doc.go defines "shortcut".

// withSubtotals returns the builder of an UNNEST that adds up rows before it copies them. It falls
// back to the plain builder, build, if the UNNEST or the window's combiner does not support that. A
// combiner pre-aggregates records, and its Folder adds one row to a partial result. fuse.Sets is
// the UNNEST that does so for the rows with equal values in the columns s.By.
func (p *planner) withSubtotals(s *dag.Subtotals, build dag.Builder) dag.Builder {
	window := p.graph.Operator(s.Window)
	newCombiner := p.combiner(window, dag.ValidateNone)
	return func(ctx dag.OperatorContext) (verb.Operator, error) {
		operator, err := build(ctx)
		flatMap, isPlain := operator.(*step.FlatMap)
		if err != nil || !isPlain || !ctx.Aligned {
			return operator, err
		}

		combiner, err := newCombiner(ctx)
		if c, ok := combiner.(*combine.Operator); ok {
			if folder, ok := c.Folder().(fuse.Folder); ok {
				operator = &fuse.Sets{FlatMap: flatMap, By: s.By, Folder: folder}
			}
		}
		return operator, err
	}
}

// withoutNumbers turns off the step that numbers the copies of each row, in a run with aligned
// checkpoints. build is the usual builder of that step.
func withoutNumbers(build dag.Builder) dag.Builder {
	return func(ctx dag.OperatorContext) (verb.Operator, error) {
		if ctx.Aligned {
			return step.NewEach(fuse.Pass{}, ctx.Reject), nil
		}
		return build(ctx)
	}
}
