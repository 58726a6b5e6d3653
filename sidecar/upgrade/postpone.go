package upgrade

import (
	"context"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// Postpone lets the running pipeline write results again if the deployment of the new one has
// failed after the job paused for it. It reports whether the job does write results. It changes
// nothing once an instance has the new pipeline.
//
// The request stays, with its pause put off until the cluster switches to the new pipeline. Keeping
// it has two benefits. The next weir rebuild reuses the replay that this one has made. And if the
// deployment arrives after all, it still starts the rebuild; without a request, the job would apply
// the new pipeline to its old state as an ordinary edit.
func (r *Rebuild) Postpone(ctx context.Context) (continues bool, _ error) {
	j := r.job
	s, _ := j.status(ctx)
	changed := func(m jobstatus.Member) bool { return m.Revision == r.Revision }
	// There is no failed deployment if the replay has begun, if the rebuild needs no new pipeline,
	// or if an instance has that pipeline.
	if r.Resumed || r.Unchanged || s != nil && slices.ContainsFunc(members(s), changed) {
		return false, nil
	}

	orders, last, err := j.readRepair(ctx)
	if err != nil || last.Repair.In(checkpoint.Replaying, checkpoint.Correcting) {
		return false, err
	}
	if request := orders.Request; request != nil && request.ID == r.request.ID {
		if err := j.postponePause(ctx, request); err != nil {
			return false, err
		}
	}
	// Without the job's status, it is unknown whether an instance runs that could end the pause.
	if s == nil {
		return false, nil
	}
	return j.awaitEndOfPause(ctx)
}

// postponePause stores the request again, with its pause put off until the cluster switches to the
// new pipeline. It leaves alone a request that has no pause, or has put it off already.
func (j *Job) postponePause(ctx context.Context, request *checkpoint.Rebuild) error {
	if !request.Pause || request.AtHandover {
		return nil
	}
	request.AtHandover = true
	return j.replaceRequest(ctx, request)
}

// replaceRequest stores a request in place of any other. withdraw removes the former request, and
// forbids instances to start with that request's revision. The new request may have the same
// revision, so allow lifts that ban afterward.
func (j *Job) replaceRequest(ctx context.Context, request *checkpoint.Rebuild) error {
	if _, err := j.withdraw(ctx); err != nil {
		return err
	}
	if err := j.Catalog.RequestRebuild(ctx, request); err != nil {
		return err
	}
	return j.allow(ctx, request.Revision)
}

// awaitEndOfPause reports whether the pause has ended without a replay.
func (j *Job) awaitEndOfPause(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, j.Settings.Timeouts.Start+j.Settings.Checkpoint.Interval)
	defer cancel()
	for {
		last, err := j.lastCommitted(ctx)
		if err == nil && !last.Repair.In(checkpoint.Pausing) {
			return last.Repair == nil, nil
		}
		if err := sleep.For(ctx, pollInterval); err != nil {
			return false, err
		}
	}
}
