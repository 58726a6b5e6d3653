package restore

import (
	"context"
	"errors"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
)

// clusterCheck refuses to start the job on another Kafka cluster than that of its newest
// checkpoint. It runs before recovery, which would fence a job of the same name in the wrong
// cluster.
type clusterCheck struct {
	settings  *settings.Settings
	manifests manifestFinder
	mirrors   mirrorCheck
}

// verify fails if the newest checkpoint was taken against another Kafka cluster, or with another
// --until. --accept-loss for the ledger allows the other cluster. The bool is true if the check has
// passed, so that later attempts can skip it.
func (c clusterCheck) verify(ctx context.Context) (bool, error) {
	m, _, err := c.manifests.newest(ctx)
	switch {
	// This binary cannot read the newest manifest, so nothing can be checked now. That is not an error
	// yet: the checkpoint may never have been committed, and is then not needed.
	case errors.Is(err, checkpoint.ErrVersion):
		return false, nil
	case err != nil:
		return false, err
	case m == nil:
		return true, nil
	}

	// A wrong --until is refused here already, before recovery fences an instance that is running.
	if err := bounded.Check(c.settings, m.Bound); err != nil {
		return false, err
	}
	err = c.mirrors.refuseOtherCluster(ctx, m)
	return err == nil, err
}
