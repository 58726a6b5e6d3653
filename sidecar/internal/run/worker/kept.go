package worker

import (
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// muted returns the targets that get no records, because a rebuild keeps the state that they had.
func (dep *Deployment) muted() map[topology.Target]bool {
	return topology.MutedTargets(dep.plan, repair.DivisionOf(dep.deploy.Repair))
}
