package worker

import (
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// muted returns task.Options.Muted.
func (dep *Deployment) muted() map[topology.Target]bool {
	return topology.MutedTargets(dep.plan, repair.DivisionOf(dep.deploy.Repair))
}
