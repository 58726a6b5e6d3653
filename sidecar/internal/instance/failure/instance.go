package failure

import (
	"fmt"

	"github.com/weirstream/weir/record"
)

// AnotherInstanceError means that another instance of the job is active.
type AnotherInstanceError struct {
	Job string
	// Name is what the other instance is called, "" where that is not known.
	Name string
	// Evidence describes how the other instance was detected.
	Evidence string
	// Fenced is true if the other instance has taken over from this one. Stays is true if
	// --take-over cannot displace the other instance: either both use the same directory, or there
	// is no Kafka transaction through which to fence it.
	Fenced, Stays bool
}

// Error names the other instance as far as it is known, and what was seen of it.
func (e *AnotherInstanceError) Error() string {
	other := "another instance of job " + e.Job + " is running"
	if e.Name != "" {
		other += ", " + e.Name
	}
	if e.Fenced {
		other += "; it has taken over from this one"
	}
	return fmt.Sprintf("%s: %s; only one instance of a job can run at a time: leave the other one running, "+
		"or stop it first", other, e.Evidence)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *AnotherInstanceError) OperatorDecides() bool { return true }

// StopError means that a graceful shutdown ended without its final checkpoint. No data is lost by
// that, because the next start resumes from the last committed checkpoint.
type StopError struct {
	// Cause is why the last checkpoint is not committed.
	Cause error
	// Checkpoint is the last one known to be committed; 0 where none is known.
	Checkpoint record.CheckpointID
	// Open is the part of the message about transactions that were left open, or "" if none was.
	Open string
}

// Error says where the next start goes on, and what became of open transactions.
func (e *StopError) Error() string {
	from := "the last committed checkpoint"
	if e.Checkpoint > 0 {
		from = fmt.Sprintf("checkpoint %d, or one after it that turns out to be committed", e.Checkpoint)
	}
	text := fmt.Sprintf("stopped without a final checkpoint: %v; "+
		"as long as the checkpoint store keeps its files, nothing is lost: the next start resumes from %s", e.Cause, from)
	if e.Open != "" {
		text += "; " + e.Open
	}
	return text
}

// Unwrap returns the cause.
func (e *StopError) Unwrap() error { return e.Cause }
