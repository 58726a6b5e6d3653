package cluster

import (
	"context"
	"errors"
)

// Outcomes of a graceful shutdown. EndingDrained is also that of a single-instance job.
const (
	EndingDrained   = "the last checkpoint is committed"
	endingLeft      = "a checkpoint is committed, and the other instances continue"
	endingIdle      = "this instance ran no subtasks, and another instance coordinates the job"
	endingSettled   = "this instance ran no subtasks, and all records that it has processed are committed"
	endingUndrained = "another instance coordinates the job, and resumes from the last committed checkpoint"
)

// gracefulStop ends the goroutines of a Node after a graceful shutdown. Its value is the outcome.
type gracefulStop string //nolint:errname // it ends a group as an error does, and is none

// Error returns the outcome.
func (e gracefulStop) Error() string { return string(e) }

// isGraceful reports whether the cause that ends a Node is a graceful stop or a cancellation.
func isGraceful(cause error) bool {
	var stopped gracefulStop
	return errors.As(cause, &stopped) || errors.Is(cause, context.Canceled)
}
