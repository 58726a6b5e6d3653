package restore

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
)

// Commands such as weir rebuild leave requests in the checkpoint store. This file reads them at the
// start of an attempt. It also decides which checkpoint the attempt follows: if a rebuild was
// canceled during its replay, that is the one from before the rebuild.

// requestReader reads what the user has asked of the job before this attempt.
type requestReader struct {
	settings    *settings.Settings
	catalog     *checkpoint.Catalog
	ownRevision func() (string, error)
	// handsOver is true once the cluster has chosen another revision. A rebuild request may ask the
	// job to pause at that moment; see repair.Orders.Pauses.
	handsOver bool
}

// requests is the result of a requestReader. It is zero in a job without a checkpoint.
type requests struct {
	// seeks are the values of --seek that the job has applied.
	seeks seek.History
	// bound is nil in a job without --until.
	bound *checkpoint.Bound
	// orders has the rebuild request, and the revisions of this pipeline, with which the revision
	// in the request is compared.
	orders repair.Orders
	// last is the checkpoint that the attempt follows. That is the last committed one, unless the job
	// abandons a replay.
	last *checkpoint.Manifest
	// beforeReplay is zero unless the last committed checkpoint belongs to the replay of a rebuild. It
	// is then the manifest from before that rebuild.
	beforeReplay record.Blob
}

// read returns the requests at the last committed checkpoint m, which may be nil.
func (r requestReader) read(ctx context.Context, m *checkpoint.Manifest) (requests, error) {
	if m == nil {
		return requests{}, nil
	}
	seeks, err := checkpoint.SeeksIn([]byte(m.Plan))
	if err != nil {
		return requests{}, err
	}
	if err := bounded.Check(r.settings, m.Bound); err != nil {
		return requests{}, err
	}

	orders, err := r.readOrders(ctx, m)
	if err != nil {
		return requests{}, err
	}
	last, err := r.checkpointToFollow(ctx, orders, m)
	return requests{seeks: seeks, bound: m.Bound, orders: orders, last: last, beforeReplay: m.Repair.Former()}, err
}

// readOrders reads the rebuild request. It may date from an earlier plan version, in which the same
// pipeline has another revision.
func (r requestReader) readOrders(ctx context.Context, m *checkpoint.Manifest) (repair.Orders, error) {
	own, err := r.ownRevision()
	if err != nil {
		return repair.Orders{}, err
	}
	orders, err := repair.ReadOrders(ctx, r.catalog, own)
	if err != nil {
		return repair.Orders{}, err
	}
	orders.HandsOver = r.handsOver
	if orders.Request == nil && m.Repair == nil {
		return orders, nil
	}

	orders.Earlier = revision.Earlier(r.settings)
	if !awaitsPipeline(orders.Request, m.Repair) || orders.IsOwn(orders.Request.Revision) {
		return orders, nil
	}
	return orders, r.refuseUnrecognized(ctx, orders, m)
}

// awaitsPipeline reports whether a rebuild can go on only with the revision in its request. Both
// arguments may be nil. If the repair r belongs to the request and is past its pause, that is so
// during the replay only. Otherwise the replay has yet to begin, and it is so until the request
// expires.
func awaitsPipeline(request *checkpoint.Rebuild, r *checkpoint.Repair) bool {
	if request.Caused(r) && !r.In(checkpoint.Pausing) {
		return r.In(checkpoint.Replaying)
	}
	return request.Pending(time.Now())
}

// refuseUnrecognized handles a rebuild that was requested under the earlier plan version of the
// checkpoint m, when the revision in the request does not match this pipeline. The same pipeline
// can have different revisions in two plan versions, so this may still be the pipeline of the
// rebuild, and it must not start as an ordinary edit. Only the pipeline from before the rebuild may
// start.
func (r requestReader) refuseUnrecognized(ctx context.Context, orders repair.Orders, m *checkpoint.Manifest) error {
	if !stored.IsOutdated(stored.Checkpoint{Manifest: m}) {
		return nil
	}
	former, err := BeforeReplay(ctx, r.catalog, m)
	// The pipeline from before the rebuild may start. So may any pipeline if that revision is
	// unknown.
	if err != nil || former.Written == nil || orders.IsOwn(former.Written.Revision) {
		return err
	}
	return &repair.RefusedError{Reason: "a rebuild is under way, and this release of Weir cannot tell whether " +
		"it is for this pipeline; complete it with the earlier release, " +
		"or run weir rebuild --cancel and start the former pipeline"}
}

// checkpointToFollow returns m, unless the job abandons the replay to which m belongs.
func (r requestReader) checkpointToFollow(
	ctx context.Context, orders repair.Orders, m *checkpoint.Manifest,
) (*checkpoint.Manifest, error) {
	if !orders.Abandons(m.Repair) {
		return m, nil
	}
	// The replay has written to a new append topic, and its request still stands. If the job
	// abandoned it now, a later replay would append the same records again.
	if orders.Request.Caused(m.Repair) && m.Repair.Rebuilding.Appends {
		return nil, &repair.RefusedError{Reason: "revision " + m.Repair.Rebuilding.Revision + " is rebuilding the job, " +
			"and appends records to a new topic; run that revision, or withdraw the rebuild with weir rebuild --cancel"}
	}

	r.settings.Logger.Warn("abandoning the replay of a rebuild; returning to the checkpoint before it",
		"repair", m.Repair.ID, "manifest", m.Repair.Former().Name)
	return BeforeReplay(ctx, r.catalog, m)
}

// BeforeReplay returns the checkpoint from before the rebuild whose replay has written m, with the
// changes that inPlaceOf makes. If m does not belong to a replay that can be abandoned, it returns
// m.
func BeforeReplay(
	ctx context.Context, catalog *checkpoint.Catalog, m *checkpoint.Manifest,
) (*checkpoint.Manifest, error) {
	return inPlaceOf(ctx, catalog, m, m.Repair.Former())
}

// inPlaceOf reads the earlier manifest in the file blob, and gives it the checkpoint number and the
// cursors of m, so that the job can continue from it instead of m. It returns m if blob is zero.
func inPlaceOf(
	ctx context.Context, catalog *checkpoint.Catalog, m *checkpoint.Manifest, blob record.Blob,
) (*checkpoint.Manifest, error) {
	if blob.Name == "" {
		return m, nil
	}
	former, err := catalog.Read(ctx, blob.Name, blob.Digest)
	if err != nil {
		return nil, failure.WrapCheckpoint(err, m.Job, m.Checkpoint, blob.Name)
	}

	// Records that a sink has delivered to a service stay delivered when the state goes back, and
	// older cursors would send them again. So the cursors of m replace those of the earlier
	// checkpoint. The cursors of a topic that the earlier pipeline did not deliver are dropped.
	delivered := slices.DeleteFunc(slices.Clone(m.Cursors), func(c record.Position) bool {
		return !slices.ContainsFunc(former.Cursors, func(was record.Position) bool { return was.Topic == c.Topic })
	})
	former.Cursors = stored.MergeCursors(delivered, former.Cursors)
	former.Checkpoint = m.Checkpoint
	return former, nil
}
