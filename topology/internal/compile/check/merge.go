package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// The verb merge makes one table of several inputs, and tags each key with its input; see
// dag/merge.go. It is an exception to two checks: it has state without the option key, and it may
// have several tables in from.

// checkMerge checks the inputs of a dag.Merger, and gives the node the shape of the rekeyed rows.
// It reports whether the operator has such a verb.
func (v *verbCompilation) checkMerge(o written.OperatorSpec) bool {
	m := v.node.Merger()
	if m == nil {
		return false
	}
	var tables []bool
	for _, name := range o.From {
		// An input whose shape is unknown after an error counts as a table.
		tables = append(tables, v.streams[name] == nil || v.streams[name].Table)
	}
	errorf := func(a verb.Arg, message string, values ...any) { v.fault(a.Path, message, values...) }
	m.BindInputs(v.args, tables, o.Key != "", errorf)
	v.node.In.Table, v.node.In.Key = false, row.Column{}
	return true
}

// mergedKey notes that a dag.Merger changes the keys.
func mergedKey(o *dag.OperatorNode) {
	if m := o.Merger(); m != nil {
		o.Compiled.KeyMeans = m.KeyMeans(dag.Meaning(&o.In, dag.RecordKey))
	}
}
