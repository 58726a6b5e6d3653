package upgrade

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// awaitViews waits until no instance is loading a declared view, which is a view that is loaded at
// the start and not at its first read. The caller has waited for the roll to complete, so the end
// of ctx only causes a warning.
func (j *Job) awaitViews(ctx context.Context, progress Progress) {
	s, err := j.status(ctx)
	if err != nil {
		progress("warning: the state of the views is unknown: " + err.Error())
		return
	}

	for last := ""; ; {
		pending := loadingView(s)
		if pending == "" {
			break
		}
		if pending != last {
			progress(pending)
			last = pending
		}
		if sleep.For(ctx, pollInterval) != nil {
			progress("warning: the wait for the views has ended early: " + pending)
			return
		}
		// A status without members, as during an election, does not cover the job. The previous
		// status then stays in use.
		if next, err := j.status(ctx); err == nil && len(members(next)) > 0 {
			s = next
		}
	}

	if pending := jobstatus.PendingView(s.Views, jobstatus.ViewWaiting, jobstatus.ViewFailed); pending != "" {
		progress("warning: a view cannot be read yet, and weir status tells why: " + pending)
	}
}

// reportWait is how long to wait for a new member to report its views. The wait needs a limit,
// because a member without http.listen has no views and never reports any.
const reportWait = 5 * time.Second

// loadingView describes a declared view that will soon be readable, or returns "".
func loadingView(s *jobstatus.Status) string {
	declared := slices.ContainsFunc(s.Views, func(v jobstatus.View) bool { return v.Declared })
	for _, m := range s.Members {
		reported := slices.ContainsFunc(s.Views, func(v jobstatus.View) bool { return v.Instance == m.Instance })
		// An instance that has just joined may have views to load that the status does not list
		// yet.
		if declared && !reported && s.Time.Sub(m.Since) < reportWait {
			return "instance " + m.Instance + " has not reported its views yet"
		}
	}
	return jobstatus.PendingView(s.Views, jobstatus.ViewStarting, jobstatus.ViewAbsent, jobstatus.ViewLoading)
}
