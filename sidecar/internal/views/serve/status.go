package serve

import (
	"errors"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
)

// commitPatience is how long a load that needs another commit counts as advancing. An idle job makes none.
const commitPatience = time.Minute

// Status describes the views that are declared or have been read.
func (s *Server) Status(instance string) (list []jobstatus.View) {
	for _, v := range s.views {
		if !v.started.Load() {
			continue
		}

		state := v.State()
		entry := jobstatus.View{
			Instance: instance, Name: v.name(), Declared: v.Schema.View.Declared, Loaded: state.Loaded,
			State: v.classify(state, s.commits.State()),
		}
		if state.Version != nil {
			entry.AgeSeconds = state.Version.Age().Seconds()
		}
		if state.Err != nil {
			entry.Error = state.Err.Error()
		}
		list = append(list, entry)
	}
	return list
}

// classify decides whether a roll waits for v. It must not return ViewLoading if the load depends on the
// roll, or if the results are paused until the roll ends.
func (v *view) classify(state follow.State, known *commits.State) jobstatus.ViewState {
	switch {
	case state.Version != nil:
		return jobstatus.ViewReady
	case known.Commit == nil && errors.Is(known.Err, commits.ErrNone):
		return jobstatus.ViewStarting
	case known.Commit == nil, state.Failed:
		return jobstatus.ViewFailed
	}

	switch cut := known.Commit.Cut(v.Schema.View); {
	case cut.Mixed, cut.Replaying, cut.Repair.In(checkpoint.Pausing):
		return jobstatus.ViewWaiting
	case len(cut.Ends) == 0:
		return jobstatus.ViewAbsent
	case state.Err != nil && time.Since(cut.Learned) > commitPatience:
		return jobstatus.ViewWaiting
	}
	return jobstatus.ViewLoading
}
