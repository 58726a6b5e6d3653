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

// checkMerge reports whether the operator is a merge. If so, it tells the verb which inputs are
// tables (BindInputs), and the verb reports the options that do not fit them.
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
	// A step after each input replaces the keys by tagged ones. The verb reads the results of those
	// steps, which count as a stream, and whose key is no longer a named column of the input.
	v.node.In.Table, v.node.In.Key = false, row.Column{}
	return true
}

// mergedKey sets KeyMeans of a merge: the text that describes its tagged keys, which checkpoints
// store. It does nothing for other verbs.
func mergedKey(o *dag.OperatorNode) {
	if m := o.Merger(); m != nil {
		o.Compiled.KeyMeans = m.KeyMeans(dag.Meaning(&o.In, dag.RecordKey))
	}
}
