package failure

import (
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
)

// LostCheckpointError means that a checkpoint is committed and its results are visible, but its
// manifest or state cannot be read.
type LostCheckpointError struct {
	Job        string
	Checkpoint record.CheckpointID
	Location   string
	Cause      error
	// Savepoint is an older savepoint that the job was asked to restore, or "".
	Savepoint string
	// Statements is set only with Savepoint.
	Statements Statements
}

// Error names the place in the store, and says why no earlier checkpoint will do.
func (e *LostCheckpointError) Error() string {
	if e.OtherVersion() {
		return fmt.Sprintf("checkpoint %d is committed, and this version of Weir does not support the format of %s: "+
			"%v; an older checkpoint would write results twice",
			e.Checkpoint, e.Location, e.Cause)
	}
	return fmt.Sprintf("checkpoint %d is committed, but cannot be restored from %s: %v; "+
		checkStore+", or bring the store back as it was, "+
		"because an older checkpoint would write results twice. %s",
		e.Checkpoint, e.Location, e.Cause, e.backup())
}

// checkStore is the first remedy for a store that lacks the job's files.
const checkStore = "check that checkpoint.store names the store that the job has used (a directory must be mounted)"

// restoreBackup is the remedy for a checkpoint store that is permanently lost.
const restoreBackup = "If the store is lost, restore a backup with --from-savepoint=NAME; " +
	"weir savepoint list shows those in savepoints.store"

// rebuildState follows restoreBackup for a job with transactions.
const rebuildState = ". Without a backup, weir rebuild --accept=lost-state computes the state again from the input"

func (e *LostCheckpointError) backup() string {
	if e.Savepoint == "" {
		return restoreBackup + rebuildState
	}
	return fmt.Sprintf("Savepoint %s is older: %s restores it, and writes the results since a second time",
		e.Savepoint, e.Option()) + e.Statements.warning()
}

// OtherVersion reports whether the checkpoint only has an unknown format. Nothing is lost then: the
// version of Weir that wrote it can restore it.
func (e *LostCheckpointError) OtherVersion() bool {
	return errors.Is(e.Cause, checkpoint.ErrVersion) || errors.Is(e.Cause, statestore.ErrFormat) ||
		errors.Is(e.Cause, topology.ErrVersion)
}

// Option returns the option of weir run that restores the savepoint and writes the later results
// again, or "".
func (e *LostCheckpointError) Option() string {
	if e.Savepoint == "" || e.OtherVersion() { // the other version can resume without duplicates
		return ""
	}
	return fmt.Sprintf("--replay=%d", e.Checkpoint)
}

// LacksCheckpoint reports whether the checkpoint is really not there; see package absence.
func (e *LostCheckpointError) LacksCheckpoint() bool { return !e.OtherVersion() }

// Unwrap returns the cause.
func (e *LostCheckpointError) Unwrap() error { return e.Cause }

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *LostCheckpointError) OperatorDecides() bool { return true }

// WrapCheckpoint returns a *LostCheckpointError if err means that files of committed checkpoint n
// are missing, corrupt or in an unknown format. Otherwise it returns err. location is the place of
// the checkpoint in the store.
func WrapCheckpoint(err error, job string, n record.CheckpointID, location string) error {
	lost := &LostCheckpointError{Job: job, Checkpoint: n, Location: location, Cause: err}
	if corrupt := (*checkpoint.CorruptError)(nil); errors.As(err, &corrupt) || errors.Is(err, statestore.ErrCorrupt) ||
		lost.OtherVersion() {
		return lost
	}
	return err
}

// MissingStoreError means that the ledger has a commit of the job, and the store does not exist.
type MissingStoreError struct {
	Job, Store string
	Checkpoint record.CheckpointID
}

// Error names the remedies for a wrong name and for a lost store.
func (e *MissingStoreError) Error() string {
	return fmt.Sprintf("checkpoint.store: %s does not exist, but job %s has committed checkpoint %d; "+
		"set checkpoint.store or --checkpoint-store to the store that the job has used. %s",
		e.Store, e.Job, e.Checkpoint, restoreBackup+rebuildState)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *MissingStoreError) OperatorDecides() bool { return true }

// LacksCheckpoint returns true; see package absence.
func (e *MissingStoreError) LacksCheckpoint() bool { return true }

// StoreInKafkaError means that a job has its checkpoints in the default topic, while this run has
// the default directory.
type StoreInKafkaError struct{ Job, Store string }

// Error names the remedies for both kinds of such runs.
func (e *StoreInKafkaError) Error() string {
	return fmt.Sprintf("job %s has its checkpoints in %s, which is not the default store with at_least_once or for a "+
		"bounded run; to continue the job, set checkpoint.store to that; for a bounded run, choose another name with --job",
		e.Job, e.Store)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *StoreInKafkaError) OperatorDecides() bool { return true }

// EmptyStoreError means that the checkpoint store has no files of a job that has run on this
// machine. With transactions, the ledger would reveal the loss. Without them, the job would
// otherwise start from scratch unnoticed.
type EmptyStoreError struct {
	Job, Store string
	// Consent is the result of Loss.
	Consent string
}

// Error names the remedies for a wrong or unmounted store, and for a lost one.
func (e *EmptyStoreError) Error() string {
	return fmt.Sprintf("checkpoint.store: %s has nothing of job %s, which has had checkpoints on this machine: "+
		checkStore+". %s. Otherwise the job starts "+
		"from scratch, with empty state", e.Store, e.Job, restoreBackup)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *EmptyStoreError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss with which the job starts.
func (e *EmptyStoreError) Loss() string { return e.Consent }

// DamagedStoreError means that a job without transactions has checkpoints, and can read none of them.
type DamagedStoreError struct {
	Job, Store string
	// Newest is the damage of the newest checkpoint.
	Newest error
	// Locations are those of all checkpoints.
	Locations []string
}

// Error names the damage and the remedy.
func (e *DamagedStoreError) Error() string {
	return fmt.Sprintf("checkpoint.store: all checkpoints of job %s in %s are damaged: %v. %s. Otherwise the job starts "+
		"from scratch, with empty state", e.Job, e.Store, e.Newest, restoreBackup)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *DamagedStoreError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss with which the job starts.
func (e *DamagedStoreError) Loss() string {
	return consent.Value(Checkpoints, consent.ID("damaged", e.Locations))
}

// Checkpoints is the name in --accept-loss that accepts the loss of all checkpoints.
const Checkpoints = "checkpoints"

// InFlightError means that a checkpoint or savepoint has in-flight records that the pipeline cannot
// process. Their operator was removed, is connected differently, or would misread them.
type InFlightError struct {
	// Records is the number of affected records. Gone lists the removed or changed steps that those
	// records were on their way to, and the removed sources that they came from.
	Records int
	Gone    []string
	// Savepoint names the savepoint that holds the records. It is empty for a checkpoint.
	Savepoint string
	// Weir can sometimes replace an in-flight record by reading its input record from Kafka again.
	// Obstacle tells why that is not possible here. It may be empty.
	Obstacle string
	// Edit is the ID of the edit.
	Edit string
}

// Error names the changed parts, and tells how to let the previous pipeline finish the records.
func (e *InFlightError) Error() string {
	holder, start, then := "the checkpoint", "start the previous pipeline", "start the new pipeline"
	if e.Savepoint != "" {
		holder, start, then = "savepoint "+e.Savepoint, "restore it with the pipeline that wrote it",
			"start the new pipeline from the last checkpoint"
	}
	changed := strings.Join(e.Gone, ", ")
	if e.Obstacle != "" {
		changed += "; Weir cannot read them again, because " + e.Obstacle
	}
	return fmt.Sprintf("%s holds %d in-flight records for a part of the pipeline that has changed: %s; "+
		"to keep the records, %s, let it catch up, "+
		"shut it down gracefully while its services and databases answer, and %s; "+
		"if a function or a lookup is stuck in that run, correct only that step, and none before it; "+
		"otherwise drop the records",
		holder, e.Records, changed, start, then)
}

// Loss returns the value of --accept-loss with which the job starts.
func (e *InFlightError) Loss() string { return consent.Value(InFlight, e.Edit) }

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *InFlightError) OperatorDecides() bool { return true }

// InFlight is the name in --accept-loss that accepts the loss of in-flight records.
const InFlight = "in_flight"

// NoSuchCheckpointError says that the store does not have a checkpoint.
type NoSuchCheckpointError struct {
	Job        string
	Checkpoint record.CheckpointID
}

// Error names the command that lists the others.
func (e *NoSuchCheckpointError) Error() string {
	return fmt.Sprintf("the store has no checkpoint %d of job %s; weir checkpoint list shows those that it has",
		e.Checkpoint, e.Job)
}

// OperatorDecides reports that a retry cannot fix the error.
func (e *NoSuchCheckpointError) OperatorDecides() bool { return true }

// NothingCommittedError means that the store has no committed checkpoint of the job.
type NothingCommittedError struct{ Job, Store string }

// Error names the store, because the running job may be using another one.
func (e *NothingCommittedError) Error() string {
	return fmt.Sprintf("job %s has no committed checkpoint in %s, which checkpoint.store names; "+
		"if the job runs with another --checkpoint-store, "+
		"pass the same here", e.Job, e.Store)
}

// LacksCheckpoint returns true; see package absence.
func (e *NothingCommittedError) LacksCheckpoint() bool { return true }

// ErrNoCheckpoint means that this instance knows of no committed checkpoint yet.
var ErrNoCheckpoint = &admin.StateError{
	Reason: admin.NoCheckpoint, Text: "no checkpoint is committed yet, as far as this instance knows: " +
		"retry when the job is running, see weir status",
}
