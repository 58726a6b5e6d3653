package restore

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// CompareStart compares the pipeline with the state that a start would give it. Like a start, it
// obeys the job's rollback and rebuild requests. If such a request would make the start fail, the
// reason is in the Refusals of the result, and is not returned as an error.
func CompareStart(ctx context.Context, s settings.Settings, catalog *checkpoint.Catalog) (*ops.Comparison, error) {
	last, err := ops.LastCommitted(ctx, s, catalog)
	if err != nil {
		return nil, err
	}

	c, err := compareAfter(ctx, s, catalog, last)
	if errors.As(err, new(*repair.RefusedError)) {
		c = withoutChanges(last)
		c.Refusals = []error{err}
		return c, nil
	}
	return c, err
}

func withoutChanges(last *checkpoint.Manifest) *ops.Comparison {
	return &ops.Comparison{Against: stored.Checkpoint{Manifest: last}.String(), Changes: []topology.Change{}}
}

// compareAfter chooses the state that a start would restore, and compares the pipeline with it.
// committed is the job's last committed checkpoint. The chosen state is the savepoint of a
// requested rollback, or else a checkpoint. A requested rebuild needs no comparison.
func compareAfter(
	ctx context.Context, s settings.Settings, catalog *checkpoint.Catalog, committed *checkpoint.Manifest,
) (*ops.Comparison, error) {
	quiet := quietResolver(s, nil, catalog) // reading the requests needs no brokers
	reader := requestReader{settings: quiet.Settings, catalog: catalog, ownRevision: quiet.ownRevision}
	orders, err := reader.readOrders(ctx, committed)
	if err != nil {
		return nil, err
	}
	last, err := reader.checkpointToFollow(ctx, orders, committed)
	if err != nil {
		return nil, err
	}

	saved, err := stored.RollbackSavepoint(ctx, &s, catalog, last)
	switch {
	case err != nil:
		return nil, err
	case saved != nil:
		return ops.CompareRollback(ctx, &s, catalog, saved, last)
	case orders.Rebuilds(): // weir rebuild has checked this pipeline
		c := withoutChanges(last)
		c.Rebuild = orders.Request.ID
		return c, refusePostponed(&s, orders.Request, last)
	}
	// A start refuses a pipeline that was deployed for a rebuild which is now canceled or expired.
	if err := refuseCanceled(ctx, catalog, orders, last.Written); err != nil {
		return nil, err
	}
	return ops.CompareLast(ctx, s, catalog, last)
}

// refusePostponed fails if a rebuild on a single instance would wait for a pause that never comes.
// In that pause (the phase Pausing), the old pipeline writes its due results before the replay
// begins. A request with AtHandover puts the pause off until a cluster has chosen the new revision,
// and a single instance has no such moment. The pause is needed only if results for an append topic
// can wait in state, and only if no repair has begun yet.
func refusePostponed(s *settings.Settings, request *checkpoint.Rebuild, last *checkpoint.Manifest) error {
	if s.Cluster != nil || !request.AtHandover || last.Repair != nil || last.Written == nil {
		return nil
	}
	// Waits is true if results for the topic can wait in state. Only an upsert topic has Ends.
	holdsAppends := func(t checkpoint.WrittenTopic) bool { return t.Waits && len(t.Ends) == 0 }
	if !slices.ContainsFunc(last.Written.Topics, holdsAppends) {
		return nil
	}
	return &repair.RefusedError{Reason: "the job has not paused for its rebuild; run weir rebuild again"}
}
