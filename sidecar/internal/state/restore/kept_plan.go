package restore

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// planWithKeptState plans a rebuild for the attempt's plan. If an output is kept, it prefers the
// order of joins, the timestamps and the key groups of the last checkpoint. from may be nil.
func (a *attempt) planWithKeptState(
	ctx context.Context, request *checkpoint.Rebuild, from *checkpoint.Savepoint,
) (plan *repair.Rebuild, err error) {
	if from == nil {
		plan, err = a.planInFormerLayout(ctx, request)
	}
	if plan == nil && err == nil {
		plan, err = a.repairJob().PlanRebuild(ctx, request, from)
	}
	if err != nil {
		return nil, err
	}
	return plan, a.repairJob().Keep(plan, request)
}

// planInFormerLayout returns nil, and leaves the attempt as it is, unless the last checkpoint has
// another layout and an output is kept in that layout.
func (a *attempt) planInFormerLayout(ctx context.Context, request *checkpoint.Rebuild) (*repair.Rebuild, error) {
	trial, last := *a, a.repair.last
	fits := trial.replan(stored.Checkpoint{Manifest: last}, a.widths, last.Groups) == nil
	sameForm := maps.EqualFunc(trial.plan.Features(), a.plan.Features(), slices.Equal)
	if !fits || sameForm && trial.plan.Groups == a.plan.Groups {
		return nil, nil
	}

	plan, err := trial.repairJob().PlanRebuild(ctx, request, nil)
	if err != nil || len(plan.Kept) == 0 {
		return nil, err
	}
	a.plan, a.continuing = trial.plan, trial.continuing
	return plan, nil
}

// tryKeptState fails if a stored value of a kept step cannot be converted. The job would find that
// only after its replay.
func (a *attempt) tryKeptState(ctx context.Context, r *checkpoint.Repair) error {
	if len(r.Kept) == 0 {
		return nil
	}
	list, err := repair.KeptTransitions(a.continuing, a.repair.last, repair.DivisionOf(r))
	if err != nil {
		return err
	}

	entries := stored.CheckpointEntries(stored.Checkpoint{Manifest: a.repair.last}, a.Settings, a.Catalog)
	for _, obstacle := range entries.Try(ctx, a.continuing, list) {
		if !obstacle.NeedsStop {
			return obstacle.Err
		}
	}
	return nil
}
