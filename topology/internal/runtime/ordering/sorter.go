package ordering

import "github.com/weirstream/weir/topology/verb"

// Sorter is the state of a built-in verb that orders its records itself.
type Sorter interface {
	// Sorting tells the planner how the operator treats the order of its records, unless it has order:
	// arrival. sorts is true if it buffers its input until the watermark has passed. inStep is true if
	// each result has the key and the due time of its input record, so that sorted input gives sorted
	// results.
	Sorting() (sorts, inStep bool)
}

// HasThenBy reports whether the arguments of an operator have then_by in the section of its verb.
// The verb then sorts the records of one key and due time by that option, before their origins.
func HasThenBy(args []verb.Arg, verbName string) bool {
	return len(verb.Arg{Items: args}.Get(verbName).Get("then_by").Items) > 0
}
