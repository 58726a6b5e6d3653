package ordering

// Sorter is the state of a built-in verb that orders its records itself.
type Sorter interface {
	// Sorting tells the planner how the operator treats the order of its records, unless it has order:
	// arrival. sorts is true if it buffers its input until the watermark has passed. inStep is true if
	// each result has the key and the due time of its input record, so that sorted input gives sorted
	// results.
	Sorting() (sorts, inStep bool)
}
