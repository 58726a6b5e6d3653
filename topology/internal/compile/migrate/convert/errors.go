package convert

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/internal/report/scriptnames"
)

// Some edits are fine for most checkpoints, and fail for one that was taken at a bad moment, such
// as while a window was closing. Only the restore finds that out. PrematureError and backlogError
// tell the user how to get a better checkpoint. For a SQL job, package scriptnames calls Worded to
// replace the generated name of a step by the words of the script.
//
// In the name OperatorDecides, the operator is a person: the job needs an administrator.
// failure.NeedsIntervention tests for that method, and the weir command then exits with status 3.

// RegroupError means that the key group of an entry cannot be determined.
type RegroupError struct{ cause error }

// Error implements error.
func (e RegroupError) Error() string {
	return "the state cannot move to another number of key groups: " + e.cause.Error()
}

// OperatorDecides marks an error that a restart would repeat.
func (RegroupError) OperatorDecides() bool { return true }

// PrematureError means that an edit needs a later checkpoint of the old pipeline.
type PrematureError struct {
	// Operator is the step whose stored entries do not allow the edit. It may be empty if Moment is
	// set.
	Operator string
	// Moment tells what was going on at the checkpoint. If it is empty, records were waiting in
	// Operator, and Obstacle may tell why they cannot continue.
	Moment, Obstacle string
	// Loss is the effect of --drop-state. It is empty if that flag is no remedy.
	Loss string
	// Cause is the error of a waiting record, or nil.
	Cause error
	// words has the script's names for Operator. Worded sets it.
	words scriptnames.StepWords
}

// Error implements error.
func (e PrematureError) Error() string {
	const remedy = "run the old pipeline until it has caught up, stop it gracefully, and deploy again"
	moment := cmp.Or(e.Moment, "records were waiting in "+cmp.Or(e.words.Subject, e.Operator))
	if e.Obstacle != "" {
		moment += ", and " + e.Obstacle
	}

	text := "the checkpoint was taken while " + moment + "; " + remedy
	if e.Loss != "" {
		text += fmt.Sprintf("; or pass --drop-state=%s, which %s", cmp.Or(e.words.DropName, e.Operator), e.Loss)
	}
	if e.Cause != nil {
		text += "; the error of that record is: " + e.Cause.Error()
	}
	return text
}

// Unwrap returns the cause.
func (e PrematureError) Unwrap() error { return e.Cause }

// Step implements scriptnames.Refusal.
func (e PrematureError) Step() string { return e.Operator }

// Worded implements scriptnames.Refusal.
func (e PrematureError) Worded(words scriptnames.StepWords) error {
	e.words = words
	return e
}

// OperatorDecides marks an error that a restart would repeat.
func (PrematureError) OperatorDecides() bool { return true }

// NeedsGracefulStop marks a refusal that the last checkpoint of a graceful stop avoids. Package
// stored tests for this method when it checks an edit against a checkpoint in advance. It then
// reports that the job must first be stopped gracefully, instead of reporting the edit as refused.
func (PrematureError) NeedsGracefulStop() {}

// backlogError means that an edit needs a checkpoint in which no record is queued. A step with a TTL
// queues the records of a backlog to sort them. A graceful stop alone does not empty that queue: the
// job must catch up first.
type backlogError struct {
	// step has the waiting records, and obstacle tells why they cannot continue. words has the
	// script's names for step.
	step, obstacle string
	words          scriptnames.StepWords
}

// Error implements error.
func (e backlogError) Error() string {
	return "records are waiting in " + cmp.Or(e.words.Subject, e.step) + " because of a TTL, and " + e.obstacle +
		"; let the job catch up with the old pipeline, stop it again, and then deploy this change"
}

// Step implements scriptnames.Refusal.
func (e backlogError) Step() string { return e.step }

// Worded implements scriptnames.Refusal.
func (e backlogError) Worded(words scriptnames.StepWords) error {
	e.words = words
	return e
}

// OperatorDecides marks an error that a restart would repeat.
func (backlogError) OperatorDecides() bool { return true }
