package topology

import (
	"github.com/weirstream/weir/topology/internal/eval/fuse"
	"github.com/weirstream/weir/topology/internal/eval/scanshare"
	"github.com/weirstream/weir/topology/verb"
)

// Consecutive steps without state, such as a filter and a map, can be fused: one loop then runs
// them all for each record. The names of this file let package task do that, and are not public
// API.

// Fuse returns an object that runs op and can take in the steps that follow it, or nil if op cannot
// be fused. Its type may change in any release.
func Fuse(op verb.Operator) any {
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
