package jobstatus

import (
	"fmt"

	"github.com/dustin/go-humanize"
)

// Preload is the progress of an instance that downloads the state of other instances' subtasks.
type Preload struct {
	Subtasks []int `json:"subtasks"`
	// Move is true if a move waits for the download. It is false for a standby.
	Move bool `json:"move"`
	// Bytes is the size of the subtasks' files in the checkpoint, of which MissingBytes are not on
	// the instance's disk yet.
	Bytes        int64 `json:"bytes"`
	MissingBytes int64 `json:"missing_bytes"`
	// Error is why the last round of downloads failed.
	Error string `json:"error,omitempty"`
}

// String describes the progress, as in "3.0 MiB of 10 MiB for the move of subtasks [2 5]".
func (p *Preload) String() string {
	purpose := "as the standby"
	if p.Move {
		purpose = "for the move"
	}

	size := func(n int64) string { return humanize.IBytes(uint64(n)) } //nolint:gosec // a size
	return fmt.Sprintf("%s of %s %s of subtasks %v", size(p.Bytes-p.MissingBytes), size(p.Bytes), purpose, p.Subtasks)
}
