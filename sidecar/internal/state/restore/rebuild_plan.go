package restore

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/allowance"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/tablefiles"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
)

// This file plans a rebuild without starting it. The command weir rebuild uses that to show what
// would happen, and the coordinator uses the same code when it begins the rebuild.

// PlanRebuild returns the plan that a coordinator would make for request after the checkpoint last.
// It changes nothing. If standIn is not nil, it is used in place of the request's savepoint, so
// that a caller can try a savepoint whose files have not been written yet.
func PlanRebuild(
	ctx context.Context, s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog,
	last *checkpoint.Manifest, request *checkpoint.Rebuild, standIn *checkpoint.Saved,
) (*repair.Rebuild, error) {
	p, err := quietResolver(s, brokers, catalog).layOutDry(ctx)
	if err != nil {
		return nil, err
	}

	rebuild := rebuilder{load: p.loader(), last: last}
	planner := rebuild.planner()
	planner.standIn = standIn
	plan, err := planner.plan(ctx, request)
	if err != nil {
		return nil, err
	}
	if err := planner.tryKeptState(ctx, plan); err != nil {
		return nil, err
	}
	// In this dry run, startOver only checks that the rebuild's initial state can be restored.
	_, err = rebuild.startOver(ctx, plan)
	return plan.Rebuild, err
}

// RepairJob returns the repair.Job for the pipeline in s after the checkpoint last. A repair.Job
// holds what the rules of package repair need to know, such as the plan and the outputs. If the
// pipeline cannot be planned to fit last, the plan is that of a new job. RepairJob changes nothing.
func RepairJob(
	ctx context.Context, s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog,
	last *checkpoint.Manifest,
) (*repair.Job, error) {
	p, err := quietResolver(s, brokers, catalog).layOutDry(ctx)
	if err != nil {
		return nil, err
	}
	layout := p.layout
	layout.Widths = outputs.Widths(s.Graph, last, layout.Outputs)
	if fitting, err := layout.fit(p.Settings, stored.Checkpoint{Manifest: last}, layout.Widths, 0); err == nil {
		layout = fitting.Layout
	}
	return newRepairJob(p.Settings, brokers, catalog, layout, last), nil
}

// rebuildPlanner plans a rebuild that follows the checkpoint last. It only reads.
type rebuildPlanner struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	catalog  *checkpoint.Catalog
	layout   Layout
	last     *checkpoint.Manifest
	// standIn replaces the savepoint of the request in a dry run. It is nil otherwise.
	standIn *checkpoint.Saved
}

// savepointOf returns the savepoint that a request names.
func (p rebuildPlanner) savepointOf(ctx context.Context, request *checkpoint.Rebuild) (*checkpoint.Saved, error) {
	if p.standIn != nil {
		return p.standIn, nil
	}
	return stored.ExactSavepoint(ctx, p.catalog, request.Savepoint, request.Digest)
}

// plannedRebuild is a rebuild and the layout in which it runs.
type plannedRebuild struct {
	*repair.Rebuild
	layout fitted
	// saved is the savepoint of the request, or nil.
	saved *checkpoint.Saved
	// catalog is the job's checkpoint store, even if a replay beside the job writes to another one.
	catalog *checkpoint.Catalog
	// late is the allowance of the request, and may be nil.
	late *allowance.Allowance
}

func (p rebuildPlanner) job(l Layout) *repair.Job {
	return newRepairJob(p.settings, p.kafka, p.catalog, l, p.last)
}

// plan decides what the rebuild computes again, and in which layout. If the rebuild has no
// savepoint and keeps the state of an output, the layout is fitted, where possible, to the last
// checkpoint, from which that state comes. It then has the same order of joins, timestamp precision
// and number of key groups.
func (p rebuildPlanner) plan(ctx context.Context, request *checkpoint.Rebuild) (plan plannedRebuild, err error) {
	// A rebuild may be the first run of this release, and need not restore the last checkpoint.
	if err := stored.CheckWaits(p.settings, stored.Checkpoint{Manifest: p.last}); err != nil {
		return plannedRebuild{}, err
	}

	plan.catalog, plan.late = p.catalog, request.Late
	var from *checkpoint.Savepoint
	var state stored.State = stored.Checkpoint{Manifest: new(checkpoint.Manifest)} // that of a new job
	if request.Savepoint != "" {
		if plan.saved, err = p.savepointOf(ctx, request); err != nil {
			return plannedRebuild{}, err
		}
		from, state = plan.saved.Savepoint, stored.Savepoint{Saved: plan.saved}
	}
	widths := outputs.Widths(p.settings.Graph, p.last, p.layout.Outputs)
	// With 0, the number of key groups is chosen as for a new job.
	if plan.layout, err = p.layout.fit(p.settings, state, widths, 0); err != nil {
		return plannedRebuild{}, err
	}

	ctx, cancel := context.WithTimeoutCause(ctx, p.settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	if from == nil {
		plan.Rebuild, plan.layout, err = p.planInStoredLayout(ctx, request, plan.layout)
	}
	if plan.Rebuild == nil && err == nil {
		plan.Rebuild, err = p.job(plan.layout.Layout).PlanRebuild(ctx, request, from)
	}
	if err != nil {
		return plannedRebuild{}, err
	}
	// So far the plan names only the kept outputs. Keep adds the operators whose state they need.
	return plan, p.job(plan.layout.Layout).Keep(plan.Rebuild, request)
}

// planInStoredLayout plans the rebuild in the layout of the last checkpoint, if that lets an output
// keep its state and differs from fresh, the layout that a new job would get. Otherwise it returns
// nil and fresh.
func (p rebuildPlanner) planInStoredLayout(
	ctx context.Context, request *checkpoint.Rebuild, fresh fitted,
) (*repair.Rebuild, fitted, error) {
	layout, differs := p.storedLayout(fresh)
	if !differs {
		return nil, fresh, nil
	}
	plan, err := p.job(layout.Layout).PlanRebuild(ctx, request, nil)
	if err != nil || len(plan.Kept) == 0 {
		return nil, fresh, err
	}
	return plan, layout, nil
}

// storedLayout returns the layout that fits the last checkpoint, and reports whether there is one
// that differs from fresh.
func (p rebuildPlanner) storedLayout(fresh fitted) (fitted, bool) {
	layout, err := p.layout.fit(p.settings, stored.Checkpoint{Manifest: p.last}, fresh.Widths, p.last.Groups)
	if err != nil {
		return fitted{}, false
	}
	sameForm := maps.EqualFunc(layout.Plan.Features(), fresh.Plan.Features(), slices.Equal)
	return layout, !sameForm || layout.Plan.Groups != fresh.Plan.Groups
}

// tryKeptState fails if a stored value of a kept step cannot be converted. The job would find that
// only after its replay.
func (p rebuildPlanner) tryKeptState(ctx context.Context, plan plannedRebuild) error {
	r, continuing := plan.Repair, plan.layout.continuing
	if len(r.Kept) == 0 {
		return nil
	}
	list, err := repair.KeptTransitions(continuing, p.last, repair.DivisionOf(r))
	if err != nil {
		return err
	}

	entries := stored.CheckpointEntries(stored.Checkpoint{Manifest: p.last}, p.settings, p.catalog)
	for _, obstacle := range entries.Try(ctx, continuing, list) {
		// NeedsStop means that only this checkpoint has the problem, and that the last checkpoint
		// of a graceful stop would not. That is no reason to refuse the plan, because a rebuild
		// that keeps state first makes the job finish its work; see repair.Job.Keep.
		if !obstacle.NeedsStop {
			return obstacle.Err
		}
	}
	return nil
}

// misfit returns why the rebuild cannot continue from m, the state that was computed beside the
// job. It returns "" if it can.
func (p rebuildPlanner) misfit(ctx context.Context, plan plannedRebuild, m *checkpoint.Manifest) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, p.settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	r, layout := plan.Repair, plan.layout.Layout
	// Misfit also gives a reason if m or m.Repair is nil, so the code below can use both.
	if reason, err := p.job(layout).Misfit(ctx, r, m); reason != "" || err != nil {
		return reason, err
	}

	if source := tablefiles.FirstChanged(ctx, p.settings.Graph.Files(), m.TableFiles); source != "" {
		return "it was computed with another file for source " + source, nil
	}
	// The replay that computed m and this plan must keep the same queries, because m has no state
	// for the queries that its replay left out.
	if !slices.Equal(m.Repair.Kept, r.Kept) ||
		!slices.Equal(m.Repair.KeptSteps, r.KeptSteps) {
		return "it was computed for another set of queries", nil
	}
	// With the key groups of m, some subtasks would own none, although a full replay would use them.
	if m.Groups < min(layout.Plan.Subtasks, layout.Plan.Groups) {
		return "it has fewer key groups than the job has subtasks", nil
	}
	return "", nil
}
