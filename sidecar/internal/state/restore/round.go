package restore

import (
	"context"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
)

// weir rebuild can replay the history in its own process while the job runs on; see package ahead.
// It does so in rounds, each of which catches up with the job's latest checkpoint. This file finds
// the starting point of a round, with those phases of a restore that fence nobody.

// Round is an attempt that replays beside the job, up to one of the job's checkpoints.
type Round struct {
	// Request is the rebuild that the round computes.
	Request *checkpoint.Rebuild
	// Number and Run identify the round as an attempt, and name its files.
	Number record.Attempt
	Run    string
	// Last is the checkpoint of the running job that the round catches up with.
	Last *checkpoint.Manifest
	// Local has the checkpoints of the rounds. Previous is the last of them, or nil.
	Local    *checkpoint.Catalog
	Previous *checkpoint.Manifest
	// Final makes the round end exactly at the offsets of Last, and emit all results that are due
	// there. A dry run sets it.
	Final bool
}

// ResolveRound returns the starting point of a round. It only reads from Kafka and from the job's
// catalog.
func ResolveRound(
	ctx context.Context, s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog, round Round,
) (*Point, error) {
	r := quietResolver(s, brokers, catalog)
	layout, err := r.LayOut(ctx)
	if err != nil {
		return nil, err
	}
	planner := rebuildPlanner{settings: r.Settings, kafka: brokers, catalog: catalog, layout: layout, last: round.Last}
	plan, err := planner.plan(ctx, round.Request)
	if err != nil {
		return nil, err
	}
	// With Exact, the replay ends at the offsets of the job's checkpoint. Without it, the replay
	// may go on to the current ends of the topics.
	plan.Exact = plan.Exact || round.Final

	// From here on the phases use the store of the rounds, so that they write nothing to that of
	// the job.
	r.Catalog, planner.catalog = round.Local, round.Local
	if err := round.checkPrevious(ctx, planner, plan); err != nil {
		return nil, err
	}
	seeks, err := checkpoint.SeeksIn([]byte(round.Last.Plan))
	if err != nil {
		return nil, err
	}

	p := &phases{Resolver: r, layout: layout, requests: requests{seeks: seeks, last: round.Last}}
	p.recovered.run = round.Run
	if p.at, err = round.restoreBase(ctx, p.loader(), plan); err != nil {
		return nil, err
	}
	err = runPhases(ctx,
		p.chooseFeatures, p.forwardWaiting, p.findMarks, p.startNewSources, p.findIncompleteWindows, p.findReplayEnd)
	if err != nil {
		return nil, err
	}
	// Note the partitions that have recent or unread records, so that the replay does not treat
	// them as idle when it reaches its end offsets. A final round must emit all results that are
	// due, so it lets no partition hold the watermark back in this way. The returned Point shares
	// plan.Repair, so it gets Active too.
	if !round.Final {
		plan.Active, err = planner.job(p.at.Layout).Active(ctx, plan.Cut)
	}
	return &p.at.Point, err
}

// checkPrevious fails if the rebuild cannot continue from the previous round.
func (r Round) checkPrevious(ctx context.Context, planner rebuildPlanner, plan plannedRebuild) error {
	if r.Previous == nil {
		return nil
	}
	misfit, err := planner.misfit(ctx, plan, r.Previous)
	if err != nil || misfit == "" {
		return err
	}
	return &repair.RefusedError{Reason: "the replay must begin again, because " + misfit}
}

// restoreBase chooses the base of a round. Rounds number their checkpoints apart from the job, so
// the base of the first round has checkpoint 0. They send nothing to destinations, so the base has
// no cursors.
func (r Round) restoreBase(ctx context.Context, load *loader, plan plannedRebuild) (*draft, error) {
	at, err := rebuilder{load: load, last: r.Last}.beginReplay(ctx, plan, r.Previous)
	if err != nil {
		return nil, err
	}

	at.Number, at.Run = r.Number, r.Run
	at.Base.Checkpoint, at.Base.Cursors = 0, nil
	if r.Previous != nil {
		at.Base.Checkpoint = r.Previous.Checkpoint
	}
	return at, nil
}
