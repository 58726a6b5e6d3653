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
	// Receivers are all instances that preload. A new coordinator waits for them.
	Receivers []string `json:"receivers,omitempty"`
	// Subtasks are those to preload, ascending, from the committed checkpoint at Manifest.
	Subtasks []int  `json:"subtasks,omitempty"`
	Manifest string `json:"manifest,omitempty"`
	// Move is true if a move waits for this instance. It is false for a standby.
	Move bool `json:"move,omitempty"`
	// Release answers Preloaded.Stopping: the instance should begin its shutdown now.
	Release bool `json:"release,omitempty"`
}

// Preloaded describes the files that an instance has. The instance sends it before the first
// Services of a connection, and again after each change.
type Preloaded struct {
	assign.Holding
	// Ready are the subtasks for which a move need not wait any longer: little is left to download,
	// or the preload does not catch up.
	Ready []int `json:"ready,omitempty"`
	// Stopping is true if the instance will leave, and works on until Preload.Release.
	Stopping bool `json:"stopping,omitempty"`
}
