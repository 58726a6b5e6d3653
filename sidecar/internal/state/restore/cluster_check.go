package restore

import (
	"context"
	"errors"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
)

// clusterCheck refuses brokers other than those of the job's newest checkpoint. It runs first, so
// that a job with the same name in this Kafka cluster is not disturbed.
type clusterCheck struct {
	settings  *settings.Settings
	manifests manifestFinder
	mirrors   mirrorCheck
}

// verify fails if the newest checkpoint was taken against another Kafka cluster, or with another
// --until. --accept-loss for the ledger allows the other cluster. The bool is true if the check has
// passed for good, so that later attempts can skip it.
func (c clusterCheck) verify(ctx context.Context) (bool, error) {
	m, _, err := c.manifests.newest(ctx)
	switch {
	case errors.Is(err, checkpoint.ErrVersion):
		return false, nil // the version matters only if the checkpoint is committed
	case err != nil:
		return false, err
	case m == nil:
		return true, nil
	}

	if err := bounded.Check(c.settings, m.Bound); err != nil { // before this run fences another
		return false, err
	}
	if settings.AcceptsLoss(c.settings, c.settings.Ledger) {
		return true, nil
	}
	err = c.mirrors.refuseOtherCluster(ctx, m)
	return err == nil, err
}
