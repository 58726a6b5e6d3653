package worker

import (
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// A rebuild reads the input again, but may keep the state of the steps that an edit has not
// changed. Those steps have already seen the input, and must not get it twice.

// muted returns the targets that get no records, because a rebuild keeps the state that they had.
func (dep *Deployment) muted() map[topology.Target]bool {
	return topology.MutedTargets(dep.plan, repair.DivisionOf(dep.deploy.Repair))
}
