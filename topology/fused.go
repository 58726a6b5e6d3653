package topology

import (
	"github.com/weirstream/weir/topology/internal/eval/fuse"
	"github.com/weirstream/weir/topology/internal/eval/scanshare"
)

// The names of this file are for package task, and are not public API.

// Fuse returns a run of fused steps whose first step is op, or nil if op cannot start one. The type of
// the run may change in any release.
func Fuse(op Operator) any {
	if run := fuse.Start(op); run != nil {
		return run
	}
	if run := fuse.StartTable(op); run != nil {
		return run
	}
	if run := fuse.StartUnnest(op); run != nil {
		return run
	}
	return nil
}

// SharedScans lets the steps of a subtask scan each JSON value of a source once.
type SharedScans = scanshare.Table
