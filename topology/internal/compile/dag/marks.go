package dag

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/eval/prune"
	"github.com/weirstream/weir/topology/step"
)

// pruner returns verb.Context.Prune for a step with the frame f.
func (ctx *OperatorContext) pruner(f *expression.Frame) prune.Func {
	marks := &ctx.setup.Marks
	// Within one instance, pruning pays only if it shortens a second scan.
	pays := ctx.Remote || len(marks.Keep) > 0
	if marks.Keep == nil || marks.IfAligned && !(ctx.Aligned && pays) {
		return nil
	}
	return prune.New(ctx.setup.In, marks.Keep, f)
}

// pruning returns rekey, followed by the removal of unread columns if the step has that mark.
func (ctx *OperatorContext) pruning(rekey *step.Rekey) step.Func {
	pruned := ctx.pruner(rekey.Frame)
	if pruned == nil {
		return rekey
	}
	return &prune.KeyChange{Rekey: rekey, Prune: pruned}
}
