package topology

import (
	"github.com/weirstream/weir/topology/internal/fuse"
	"github.com/weirstream/weir/topology/internal/scanshare"
)

// The names of this file are for package task, and are not public API.

// FusedRun is a list of steps that process a record in one loop.
type FusedRun = fuse.Run

// Fuse returns a run whose first step is op, or nil if op cannot start one.
func Fuse(op Operator) *FusedRun { return fuse.Start(op) }

// SharedScans lets the steps of a subtask scan each JSON value of a source once.
type SharedScans = scanshare.Table
