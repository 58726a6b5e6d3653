package failure

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
)

// SavepointError says that a savepoint cannot be restored.
type SavepointError struct {
	Savepoint string
	Cause     error
}

// Error names the savepoint.
func (e *SavepointError) Error() string {
	if errors.Is(e.Cause, checkpoint.ErrNotFound) || errors.Is(e.Cause, os.ErrNotExist) {
		return fmt.Sprintf("there is no savepoint %s (%v); weir savepoint list shows those of a job", e.Savepoint, e.Cause)
	}
	return fmt.Sprintf("savepoint %s cannot be restored: %v", e.Savepoint, e.Cause)
}

// Unwrap returns the cause.
func (e *SavepointError) Unwrap() error { return e.Cause }

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *SavepointError) OperatorDecides() bool { return true }

// WrapSavepoint returns a *SavepointError if a restart cannot fix err: the savepoint does not
// exist, has an invalid name or an unknown format, or is corrupt. Otherwise it returns err.
func WrapSavepoint(savepoint string, err error) error {
	var corrupt *checkpoint.CorruptError
	for _, final := range []error{
		checkpoint.ErrNotFound, checkpoint.ErrVersion, os.ErrNotExist, statestore.ErrCorrupt, statestore.ErrFormat,
		topology.ErrVersion,
		checkpoint.ErrName, syscall.ENOTDIR,
	} {
		if errors.Is(err, final) {
			return &SavepointError{savepoint, err}
		}
	}
	if errors.As(err, &corrupt) {
		return &SavepointError{savepoint, err}
	}
	return err
}

// NewerResultsError says that the job has committed results since a savepoint.
type NewerResultsError struct {
	Job, Savepoint string
	// Committed is the last checkpoint of the job.
	Committed record.CheckpointID
	// Replay is the value of --replay, or 0 without that option. It differs from Committed, since
	// --replay with the last checkpoint would have allowed the restore.
	Replay record.CheckpointID
	// Fork is the name by which another job can refer to the savepoint.
	Fork       string
	Statements Statements
}

// Statements names the database tables that the user's own SQL writes.
type Statements []string

// warning returns a sentence to follow the offer to write results again, or "".
func (s Statements) warning() string {
	if len(s) == 0 {
		return ""
	}
	return ". The statement or DO UPDATE for table " + strings.Join(s, " and table ") +
		" runs again for each repeated result, which can add an amount twice"
}

// Error names the ways to go on.
func (e *NewerResultsError) Error() string {
	named := ""
	if e.Replay != 0 {
		named = fmt.Sprintf("--replay=%d does not name the last checkpoint of the job: ", e.Replay)
	}
	return named + fmt.Sprintf("job %s has committed other results since savepoint %s, up to checkpoint %d: "+
		"restoring it would write results twice. "+
		"Start another job from it with --job=NAME --from-savepoint=%s, or let this job write its results again",
		e.Job, e.Savepoint,
		e.Committed, e.Fork) + e.Statements.warning()
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *NewerResultsError) OperatorDecides() bool { return true }

// Option returns the option of weir run that restores the savepoint and writes the results again.
// The option applies only while the checkpoint that it names is the job's last one. So a later
// restart with the same command line does not go back to the savepoint a second time.
func (e *NewerResultsError) Option() string { return fmt.Sprintf("--replay=%d", e.Committed) }

// RestoredError means that a savepoint was already restored, and that the pipeline cannot keep all
// state of the last checkpoint since. A user who names the savepoint in that case usually wants to
// roll back to it.
type RestoredError struct {
	Savepoint string
	// Committed is the last checkpoint of the job. Loss describes the part of its state that the
	// pipeline would drop.
	Committed record.CheckpointID
	Loss      *StateLossError
	// fits is true if the pipeline can keep all state of the savepoint.
	fits       bool
	statements Statements
}

// Error describes both remedies and what each loses.
func (e *RestoredError) Error() string {
	instead := cmp.Or(e.Loss.Rebuild(),
		"add "+e.Loss.Option()+": that drops the state named here, and the savepoint is not used")
	return fmt.Sprintf("savepoint %s was restored before, and the job has continued since: %s. "+
		"To go back to the savepoint, add %s: that drops all later state, rereads the later input, "+
		"and writes its results a second time%s. "+
		"To continue from checkpoint %d instead, %s%s",
		e.Savepoint, e.Loss.what(), e.replay(), e.statements.warning(), e.Committed, instead, e.Loss.keep())
}

// Unwrap returns what the pipeline would give up.
func (e *RestoredError) Unwrap() error { return e.Loss }

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *RestoredError) OperatorDecides() bool { return true }

// Option returns the option of weir run that rolls back to the savepoint. If the pipeline cannot
// keep the state of the savepoint either, the user has evidently made a new change and does not want
// a rollback. The option then drops the state in question and continues from the last checkpoint.
func (e *RestoredError) Option() string {
	if !e.fits {
		return e.Loss.Option()
	}
	return e.replay()
}

func (e *RestoredError) replay() string { return fmt.Sprintf("--replay=%d", e.Committed) }

// Restored returns a *RestoredError. fits is true if the pipeline can keep all state of the
// savepoint.
func Restored(savepoint string, committed record.CheckpointID, loss *StateLossError, fits bool, s Statements) error {
	return &RestoredError{savepoint, committed, loss, fits, s}
}
