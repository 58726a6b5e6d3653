package seek

import (
	"errors"
	"fmt"
	"strings"
)

// RefusedError says why a request cannot be applied.
type RefusedError struct{ text string }

// Refuse returns an error about r.
func (r Request) Refuse(format string, args ...any) *RefusedError {
	return &RefusedError{text: fmt.Sprintf("--seek %s is not applied: ", r) + fmt.Sprintf(format, args...)}
}

// IsRefusal reports whether err has a RefusedError. In a cluster, such an error stops only the
// instance that was started with the --seek, because the other instances can still run the job.
func IsRefusal(err error) bool { return errors.As(err, new(*RefusedError)) }

// Error names the request, the cause and the fix.
func (e *RefusedError) Error() string { return e.text }

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *RefusedError) OperatorDecides() bool { return true }

// OfferError adds to an error the options with which the job can continue.
type OfferError struct {
	Cause error
	// Advice tells what the options do.
	Advice  string
	Options []string
}

// Error returns the cause and the advice.
func (e *OfferError) Error() string { return e.Cause.Error() + "; " + e.Advice }

// Unwrap returns the cause.
func (e *OfferError) Unwrap() error { return e.Cause }

// Option returns the options of weir run, one in each line. The command line tests for this method
// to print the command with which the job can continue.
func (e *OfferError) Option() string { return strings.Join(e.Options, "\n") }

// RewoundError means that a savepoint has offsets in a topic that the job no longer reads, because
// --seek has since moved the source to another topic. Unlike OfferError, it offers no ready --seek
// to the job's consumer group: that group has the offsets of a later checkpoint, which do not match
// the state in the savepoint.
type RewoundError struct{ Source string }

// Error names the source and the fix.
func (e *RewoundError) Error() string {
	return fmt.Sprintf("source %s: the savepoint is from before --seek moved the source to another topic or Kafka "+
		"cluster; use a later savepoint, or translate its offsets into a new group and add --seek=%[1]s=group:NAME",
		e.Source)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *RewoundError) OperatorDecides() bool { return true }
