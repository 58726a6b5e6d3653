// Package deadletter defines the reason code and the location that a job writes into a dead letter,
// and that weir dlq reads.
package deadletter

import "errors"

// Reason is the value of the header weir.reason. Topics keep these values, so they must never change.
type Reason string

// The reasons. A reader that meets an unknown one must assume that the job may have used the
// record.
const (
	// Failed means that on_error has applied.
	Failed Reason = "error"
	// Late means that on_late has applied, and that the operator has not used the record.
	Late Reason = "late"
	// PartlyLate means that on_late has applied, and that the operator may still have used the record,
	// as in those of its hopping windows that were open.
	PartlyLate Reason = "partly_late"
)

// LateError wraps the error for a record that a step has rejected as late, so that on_late applies.
type LateError struct{ Cause error }

// Error returns the text of the cause.
func (e LateError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e LateError) Unwrap() error { return e.Cause }

// FunctionError wraps the error for a record that was rejected by the user's function in the verb
// apply.
type FunctionError struct {
	Function string
	Cause    error
}

// Error names the function and the cause.
func (e FunctionError) Error() string { return "function " + e.Function + ": " + e.Cause.Error() }

// Unwrap returns the cause.
func (e FunctionError) Unwrap() error { return e.Cause }

// ReasonOf returns the reason for cause, the error with which a step has rejected a record. A late
// record is PartlyLate, unless the operator promises that it has not used the record: the cause
// then has a method Unused that returns true (see verb.Context.Late).
func ReasonOf(cause error) Reason {
	var late interface{ Unused() bool }
	switch {
	case !errors.As(cause, new(LateError)):
		return Failed
	case errors.As(cause, &late) && late.Unused():
		return Late
	}
	return PartlyLate
}
