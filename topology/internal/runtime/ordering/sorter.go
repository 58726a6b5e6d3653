package ordering

// Sorter is the state of a built-in verb that orders its records itself.
type Sorter interface {
	// Sorting describes an operator without order: arrival. With sorts, it buffers its input until the
	// watermark has passed. With inStep, each result has the key and the due time of its input record.
	Sorting() (sorts, inStep bool)
}
