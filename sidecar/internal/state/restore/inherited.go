package restore

import (
	"context"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// inheritRebuild lets the attempt continue a rebuild of an earlier release, in which the same
// pipeline has another revision. m is the last committed checkpoint.
func (a *attempt) inheritRebuild(ctx context.Context, m *checkpoint.Manifest) error {
	orders := &a.repair.orders
	if orders.Request == nil && m.Repair == nil {
		return nil
	}
	orders.Earlier = revision.Earlier(a.Settings)
	a.point.EarlierRevision = orders.Earlier

	if !awaitsPipeline(orders.Request, m.Repair) || orders.IsOwn(orders.Request.Revision) {
		return nil
	}
	return a.refuseUnrecognized(ctx, m)
}

// awaitsPipeline reports whether a rebuild can go on only with the revision in its request.
func awaitsPipeline(request *checkpoint.Rebuild, r *checkpoint.Repair) bool {
	if request.Caused(r) && !r.In(checkpoint.Pausing) {
		return r.In(checkpoint.Replaying)
	}
	return request.Pending(time.Now())
}

// refuseUnrecognized lets only the former pipeline follow the checkpoint m of an earlier release.
// Any other may be that of the rebuild, and must not become an ordinary edit.
func (a *attempt) refuseUnrecognized(ctx context.Context, m *checkpoint.Manifest) error {
	if !stored.IsOutdated(stored.Checkpoint{Manifest: m}) {
		return nil
	}
	former, err := BeforeReplay(ctx, a.Catalog, m)
	if err != nil || former.Written == nil || a.repair.orders.IsOwn(former.Written.Revision) {
		return err
	}
	return &repair.RefusedError{Reason: "a rebuild is under way, and this release of Weir cannot tell whether " +
		"it is for this pipeline; complete it with the earlier release, " +
		"or run weir rebuild --cancel and start the former pipeline"}
}
