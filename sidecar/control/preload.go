package control

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/assign"
)

// Preload tells an instance which state files to download and keep in its cache, so that subtasks
// can later move to it with little pause. It replaces the previous Preload. The zero value means
// that the coordinator plans no moves.
type Preload struct {
	// Attempt is the running attempt, and Owners has the instance of each of its subtasks.
	Attempt record.Attempt `json:"attempt,omitempty"`
	Owners  []string       `json:"owners,omitempty"`
	// Receivers are all instances that preload. They have state too, so after a change of
	// coordinator the new one waits for them to connect, as it does for the attempt's workers.
	Receivers []string `json:"receivers,omitempty"`
	// Subtasks are those to preload, ascending, from the committed checkpoint at Manifest.
	Subtasks []int  `json:"subtasks,omitempty"`
	Manifest string `json:"manifest,omitempty"`
	// Move is true if a move waits for this instance. It is false for a standby.
	Move bool `json:"move,omitempty"`
	// Release answers Preloaded.Stopping: the instance should begin its shutdown now.
	Release bool `json:"release,omitempty"`
}

// Preloaded describes the files that an instance has. The instance sends it at the start of each
// connection, before its first [Services] message, and again after each change.
type Preloaded struct {
	assign.Holding
	// Ready are the subtasks for which a move need not wait any longer: little is left to download,
	// or the downloads have been slow or have failed several times in a row.
	Ready []int `json:"ready,omitempty"`
	// Stopping is true if the instance wants to shut down. It keeps running its subtasks until the
	// coordinator sends Preload.Release.
	Stopping bool `json:"stopping,omitempty"`
}
