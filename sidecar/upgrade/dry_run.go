package upgrade

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/run/ahead"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
)

// Difference is what a rebuild would write to one topic.
type Difference = ahead.Difference

// Count is the dry run of a rebuild. It replays the history in this process, and sets r.Differences
// to what the rebuild would write. If it cannot replay here, it sets r.Uncounted to the reason. It
// writes only scratch files.
func (r *Rebuild) Count(ctx context.Context, progress Progress) error {
	if r.options.Verify {
		return r.verify(ctx, progress)
	}
	if err := r.CheckConsent(); err != nil {
		return err
	}
	last, release, err := r.job.lastForReplay(ctx)
	if err != nil {
		return err
	}
	defer release()
	return r.count(ctx, last, progress)
}

// count replays up to the job's checkpoint last, and compares the results with the topics.
func (r *Rebuild) count(ctx context.Context, last *checkpoint.Manifest, progress Progress) error {
	r.Uncounted = r.whyUncounted(last)
	if r.Uncounted != "" {
		return nil
	}

	ctx = registry.ReadOnly(ctx)
	s, err := r.runnable(ctx)
	if err != nil {
		// This host cannot run the pipeline. The dry run reports that and does not fail, unless ctx
		// has ended.
		r.Uncounted = err.Error()
		return context.Cause(ctx)
	}
	if err := r.decideAgain(ctx, progress); err != nil {
		return err
	}
	err = r.replayAndCompare(ctx, &s, last, progress, false)
	if failure.OfMergedRow(err) && ctx.Err() == nil {
		return r.replayAndCompare(ctx, &s, last, progress, true)
	}
	return err
}

// replayAndCompare is one try of count, with the settings s. unmerged is ahead.Options.Unmerged.
func (r *Rebuild) replayAndCompare(
	ctx context.Context, s *settings.Settings, last *checkpoint.Manifest, progress Progress, unmerged bool,
) error {
	if err := r.prepareOperators(ctx, s, last); err != nil {
		return err
	}
	appends, err := r.openAppendCheck(ctx, s)
	defer appends.close()
	if err != nil {
		return err
	}
	options := ahead.Options{
		Settings: *s, Catalog: r.job.Catalog, Request: r.request, Progress: progress, Operators: r.operators,
		DryRun: true, Verifies: r.options.Verify, Stable: r.stable, Unsettled: r.unsettledTopics(last), Unmerged: unmerged,
	}
	appends.attach(ctx, &options)
	replay, err := ahead.Open(ctx, options, last)
	if err != nil {
		return err
	}
	defer replay.Close()

	progress("replaying the history to count the differences")
	err = replay.CatchUp(ctx, last)
	if failure.OfMergedRow(err) {
		return err
	}
	r.stale, r.differing = replay.Stale, replay.Differing
	// A snapshot with a filter can lack the large value that a later update leaves out.
	hasStopped := failure.NeedsIntervention(err) && !errors.As(err, new(*repair.DoubtError))
	if hasStopped && r.options.Verify && len(r.reloads) > 0 {
		r.Uncounted = "the replay from the latest snapshot or truncate has failed: " + err.Error()
		return nil
	}
	if doubt, found := errors.AsType[*repair.DoubtError](err); found && r.options.Verify {
		r.Risks = append(r.Risks, doubt.Risks...)
	} else if err != nil {
		return r.offerStoredRows(ctx, replayFailed(err))
	}
	r.late = replay.Late()
	r.awaitHeldResults(ctx, last)
	if len(r.Upserts) > 0 || !r.options.Verify {
		if r.Differences, err = replay.Compare(ctx, last); err != nil {
			return err
		}
	}
	// The rebuild leaves the records of these append topics as they are.
	uncompared := func(d Difference) bool { return slices.Contains(r.Appends, d.Topic) }
	r.Differences = slices.DeleteFunc(r.Differences, uncompared)
	return r.finishAppendCheck(ctx, appends, progress)
}

// whyUncounted returns why this process cannot replay the history for a dry run, or "".
func (r *Rebuild) whyUncounted(last *checkpoint.Manifest) string {
	switch {
	case r.options.InJob:
		return "--in-job is set"
	case r.Resumed || last.Repair.In(checkpoint.Replaying):
		return "a repair is under way"
	}
	return r.obstacle(last)
}
