package ordering

// Sorter is the state of a built-in verb that orders its records itself.
type Sorter interface {
	// Sorting returns logical.Behavior.Sorts and InStep of an operator without order: arrival.
	Sorting() (sorts, inStep bool)
}
