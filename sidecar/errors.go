package sidecar

import (
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/topology"
)

type (
	// AnotherInstanceError means that another instance of the job is active.
	AnotherInstanceError = failure.AnotherInstanceError
	// InFlightError means that a checkpoint has in-flight records that the changed pipeline cannot
	// process, for example because their operator was removed.
	InFlightError = failure.InFlightError
	// LostCheckpointError means that a committed checkpoint cannot be read.
	LostCheckpointError = failure.LostCheckpointError
	// LostMemberError means that a worker of the attempt has disconnected.
	LostMemberError = failure.LostMemberError
	// NoSuchCheckpointError means that the store does not have the requested checkpoint.
	NoSuchCheckpointError = failure.NoSuchCheckpointError
	// NothingCommittedError means that the store has no committed checkpoint of the job.
	NothingCommittedError = failure.NothingCommittedError
	// RemoteError is an error of another instance.
	RemoteError = failure.RemoteError
	// SavepointError means that a savepoint cannot be restored.
	SavepointError = failure.SavepointError
	// SlowMemberError means that one instance delayed a checkpoint until it timed out.
	SlowMemberError = failure.SlowMemberError
	// MovedReaderError means that an edit makes a reader miss or repeat records that wait in a step.
	MovedReaderError = topology.MovedReaderError
	// NullsError means that the pipeline reads fields that stored rows lack.
	NullsError = failure.NullsError
	// StateLossError means that the pipeline cannot keep all stored state.
	StateLossError = failure.StateLossError
	// StopError means that a graceful shutdown did not complete. Nothing is lost.
	StopError = failure.StopError
	// HangError means that a Go function or a system call of an ended attempt does not return.
	HangError = osprocess.HangError
)

// Settings.AcceptLoss (--accept-loss) names the sources and topics whose loss an administrator has
// accepted, each with the ID of an incident. It may also have these two special names.
const (
	// Checkpoints is the name that lets a job start although all its checkpoints are lost.
	Checkpoints = failure.Checkpoints
	// InFlight is the name that lets a job drop the in-flight records that it cannot process.
	InFlight = failure.InFlight
)
