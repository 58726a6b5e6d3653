package dag

import (
	"github.com/weirstream/weir/topology/internal/verbs/merge"
	"github.com/weirstream/weir/topology/step"
)

// MergeTags returns the tag of each input, and reports whether the verb of o is merge.
func (o *OperatorNode) MergeTags() (tags []string, merges bool) {
	state, merges := o.Compiled.State.(*merge.State)
	if !merges {
		return nil, false
	}
	return state.Tags, true
}

// TagRows builds the step between the verb merge and one of its inputs.
func TagRows(tag string, table bool) func(OperatorContext) (Operator, error) {
	return func(ctx OperatorContext) (Operator, error) {
		return step.NewEach(&merge.Tagger{Tag: tag, Table: table}, ctx.Reject), nil
	}
}

// MergeStream notes that an input of o is a stream, if the verb of o is merge.
func (o *OperatorNode) MergeStream() {
	if state, merges := o.Compiled.State.(*merge.State); merges {
		state.Streams = true
	}
}
