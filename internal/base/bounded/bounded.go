// Package bounded is the contract between weir dev and the instance that it runs on a finite input.
package bounded

const (
	// Variable is the environment variable that, set to 1, makes the end of the input close all windows.
	Variable = "WEIR_DEV_BOUNDED_INPUT"
	// Finished is the message that the instance logs once all results of the input are committed.
	Finished = "the input has ended, and all results are committed"
)
