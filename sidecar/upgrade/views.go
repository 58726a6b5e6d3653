package upgrade

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// awaitViews waits until no instance is loading a declared view. The roll is complete by then, so the
// end of ctx only causes a warning.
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
		if next, err := j.status(ctx); err == nil && len(members(next)) > 0 {
			s = next
		}
	}

	if pending := jobstatus.PendingView(s.Views, jobstatus.ViewWaiting, jobstatus.ViewFailed); pending != "" {
		progress("warning: a view cannot be read yet, and weir status tells why: " + pending)
	}
}

// reportWait is the time within which a new member sends its status. One without http.listen has no views.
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
