package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/topics/preflight"
)

// During a rolling deployment, instances run different pipelines. Each pipeline is a revision,
// named by its digest. An instance whose pipeline differs from the coordinator's checks whether it
// could continue the job, and reports the result in its status. It repeats the check, because
// topics, state and rollback requests change.
const minCheckPause, maxCheckPause = 200 * time.Millisecond, 5 * time.Second

// verdict is the last result of an instance's check whether its revision could continue the job.
type verdict jobstatus.RevisionCheck

func (v verdict) fitness() revision.Fitness {
	switch v.Result {
	case jobstatus.CheckPassed:
		return revision.Fit
	case jobstatus.CheckFailed, jobstatus.CheckSuperseded:
		return revision.Unfit
	}
	return revision.Unchecked
}

// cannotRun reports whether err shows that an instance cannot continue the job with its settings.
func cannotRun(err error) bool {
	return failure.NeedsIntervention(err) || errors.As(err, new(*preflight.Error))
}

// revisionCheck holds the verdict of this instance. Any goroutine may use it.
type revisionCheck struct {
	mu   sync.Mutex
	last verdict
	// final is true after an attempt has failed for a reason that the check did not find. A later
	// check that passes then leaves the failure in force, because it may miss the same problem
	// again. A check that finds a lasting error replaces that failure, and clears final.
	final bool
	// wasCurrent is true if the job has had this instance's revision while the process ran. A
	// failed check is then reported as superseded. attemptFailed clears the flag, so that a revision
	// that could not start the job is reported as failed.
	wasCurrent bool
}

// verdict returns the result to report. A failed check counts as superseded if the job has run this
// revision before: a roll has moved the job to another revision, and has not restarted this
// instance yet. An instance that has neither run the job nor finished a check reports that the
// check is pending.
func (r *revisionCheck) verdict() verdict {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := r.last
	switch {
	case r.wasCurrent && v.Result == jobstatus.CheckFailed:
		v.Result = jobstatus.CheckSuperseded
	case !r.wasCurrent && v.Result == "":
		v.Result = jobstatus.CheckPending
	}
	return v
}

// note records the result of a check. A temporary error, such as a timeout, leaves an earlier
// result in force.
func (r *revisionCheck) note(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err == nil && !r.final:
		r.last = verdict{Result: jobstatus.CheckPassed}
	case cannotRun(err) || failure.IsFinal(err):
		r.last, r.final = verdict{Result: jobstatus.CheckFailed, Error: redact.Error(err)}, false
	// A temporary error is shown only while the instance waits for its first result.
	case err != nil && r.last.fitness() == revision.Unchecked && !r.wasCurrent:
		r.last = verdict{Result: jobstatus.CheckPending, Error: redact.Error(err)}
	}
}

// attemptFailed records why this instance could not start the job. Two errors concern only the
// checkpoint that the attempt began with: it has in-flight records that this pipeline cannot
// process, or the previous pipeline had not paused for a rebuild. The next switch to this revision
// begins with another checkpoint, so these errors do not set final.
func (r *revisionCheck) attemptFailed(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last, r.wasCurrent = verdict{Result: jobstatus.CheckFailed, Error: redact.Error(err)}, false
	r.final = !errors.As(err, new(*failure.InFlightError)) && !errors.As(err, new(*failure.NotPausedError))
}

// forget drops the verdict, because the job runs this instance's revision.
func (r *revisionCheck) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last, r.final, r.wasCurrent = verdict{}, false, true
}

// watchRevision keeps the verdict current until ctx ends. pipeline is the digest of the
// coordinator's pipeline. If this instance has another one, watchRevision repeats the check, and
// calls report to send the status to the coordinator whenever the verdict changes. The check also
// fails if this instance uses a different checkpoint store than the coordinator.
func (c *Node) watchRevision(ctx context.Context, pipeline string, report func()) {
	if pipeline == c.registry.pipeline {
		c.awaitOwnRevision(ctx)
		return
	}
	var told verdict
	for pause := (backoff.Delay{Min: minCheckPause, Max: maxCheckPause}); ctx.Err() == nil; _ = pause.Sleep(ctx) {
		before, err := c.check.verdict(), c.store.mismatch()
		if err == nil {
			err = c.opts.Check(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		c.check.note(err)
		now := c.check.verdict()
		if now.Result == jobstatus.CheckFailed && before.Result != jobstatus.CheckFailed {
			c.log().Error("the revision of this instance cannot take over the job", "revision", c.revision, "error", err)
		}
		if now != told {
			told = now
			report()
		}
	}
}

// awaitOwnRevision is for a follower with the same revision as its coordinator. It drops the result
// of earlier checks once that revision has prepared a checkpoint, which shows that it can run. If
// the Raft log has no record of a revision, it drops the result at once.
func (c *Node) awaitOwnRevision(ctx context.Context) {
	for {
		changed := c.raft.Changed()
		if stored := revision.Stored(c.raft.State()); stored.Current == "" || stored.Runs(c.revision) {
			c.check.forget()
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// verdict returns the result that the instance has last reported.
func (m *remote) verdict() verdict {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.mu.view.Peers; p != nil {
		return verdict(p.Check)
	}
	return verdict{}
}

// checking reports whether the instance has another pipeline than this one (m.other), and its first
// check is under way. A leader that chooses a revision counts such an instance as still connecting,
// and may wait for it; see surveyAssuming. The result is false if its check has met an error,
// because a result may then never come.
func (m *remote) checking() bool {
	v := m.verdict()
	return m.other && v.fitness() == revision.Unchecked && v.Error == ""
}
