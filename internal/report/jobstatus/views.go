package jobstatus

import (
	"fmt"
	"slices"
)

// View is the copy of a view on one instance.
type View struct {
	Instance string    `json:"instance"`
	Name     string    `json:"name"`
	State    ViewState `json:"state"`
	// Declared is true if the view is loaded before its first read.
	Declared bool `json:"declared,omitempty"`
	// Loaded is the progress of the latest load of the view, from 0 to 1.
	Loaded float64 `json:"loaded"`
	// AgeSeconds is the age of the checkpoint that a ready view serves.
	AgeSeconds float64 `json:"age_seconds,omitempty"`
	// Error tells why the view does not advance. It quotes no record.
	Error string `json:"error,omitempty"`
}

// ViewState tells whether a view can be read, and why not.
type ViewState string

// The states of a view.
const (
	ViewReady ViewState = "ready"
	// ViewStarting means that the instance knows no committed checkpoint.
	ViewStarting ViewState = "starting"
	// ViewAbsent means that the last checkpoint is from a pipeline without the view.
	ViewAbsent  ViewState = "absent"
	ViewLoading ViewState = "loading"
	// ViewWaiting means that a rebuild, a rollback or a recomputation is rewriting the view's rows,
	// or that the view can only finish loading after the job's next commit.
	ViewWaiting ViewState = "waiting"
	ViewFailed  ViewState = "failed"
)

// PendingView describes the first declared view that has one of the states, or returns "".
func PendingView(views []View, states ...ViewState) string {
	for _, v := range views {
		if v.Declared && slices.Contains(states, v.State) {
			return fmt.Sprintf("instance %s has loaded %d%% of view %s", v.Instance, int(100*v.Loaded), v.Name)
		}
	}
	return ""
}

// withOwnViews returns views, which come from the coordinator, with the entries of the local
// instance replaced by those in its status own. The coordinator's copies of them are older.
func withOwnViews(views []View, own *Status) []View {
	others := slices.DeleteFunc(slices.Clone(views), func(v View) bool { return v.Instance == own.Instance })
	return append(others, own.Views...)
}

// staleView finds a view that cannot be loaded, or is far older than the job's last commit.
func staleView(s *Status) *Diagnosis {
	if !hasCommitted(s) {
		return nil
	}

	commitAge := s.Time.Sub(s.Checkpoints.Committed.CurrentAt()).Seconds()
	limit := commitAge + commitIntervals*s.Checkpoints.IntervalSeconds + commitGraceSeconds
	for _, v := range s.Views {
		d := &Diagnosis{Level: Degraded}
		switch {
		case v.State == ViewFailed:
			d.Text = fmt.Sprintf("View %s cannot be read on instance %s.", v.Name, v.Instance)
		case v.AgeSeconds > limit:
			d.Text = fmt.Sprintf("View %s is %v old on instance %s.", v.Name, rounded(v.AgeSeconds), v.Instance)
		default:
			continue
		}

		if v.Error == "" {
			d.Advice = "Give the instance more CPU or a faster disk, or drop an index of the view."
		} else {
			d.Text += " " + quoted(v.Error)
		}
		return d
	}
	return nil
}
