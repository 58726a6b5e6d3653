package check

import (
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/written"
	"github.com/weirstream/weir/topology/row"
)

// checkMerge checks the inputs of the verb merge, and gives the node the shape of the tagged rows.
// It reports whether the operator has that verb.
func (v *verbCompilation) checkMerge(path string, o written.OperatorSpec) bool {
	tags, merges := v.node.MergeTags()
	switch {
	case !merges:
		return false
	case len(o.From) < 2:
		v.fault(path+".from", "merge needs at least two inputs, expected a list such as [a, b]")
	case len(tags) != len(o.From):
		v.fault(path+".merge", "expected %d tags, one for each input in from, and found %d", len(o.From), len(tags))
	case o.Key != "":
		v.fault(path+".key", "merge makes its own keys; remove key")
	}
	for _, name := range o.From {
		if in := v.streams[name]; in != nil && !in.Table {
			v.node.MergeStream()
		}
	}
	v.node.In.Table, v.node.In.Key = false, row.Column{}
	return true
}

// tagKey notes that the verb merge changes the keys. Checkpoints store the wording.
func tagKey(o *dag.OperatorNode) {
	if _, merges := o.MergeTags(); merges {
		o.Compiled.KeyMeans = "a tag and " + dag.Meaning(&o.In, dag.RecordKey)
	}
}
