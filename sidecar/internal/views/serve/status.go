package serve

import (
	"errors"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
)

// commitPatience is how long a view that waits for another commit is still reported as loading. An
// idle job commits nothing, so without a limit a roll would wait for that view forever.
const commitPatience = time.Minute

// failurePatience is how long a load may make no progress before an error makes the view
// ViewFailed. A roll (a restart of the instances one by one) waits for loading views, and a single
// failed request must not end that wait.
const failurePatience = 30 * time.Second

// progress has the greatest share of its topic that a view has ever loaded, and when it did. A load
// that begins again and fails at the same place thus makes no progress.
type progress struct {
	mu     sync.Mutex // guards the other fields
	loaded float64
	at     time.Time
}

// stalled takes the share of the topic that is loaded, and reports whether that share has not grown
// for failurePatience.
func (p *progress) stalled(loaded float64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.at.IsZero() || loaded > p.loaded {
		p.loaded, p.at = loaded, time.Now()
	}
	return time.Since(p.at) > failurePatience
}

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

// classify returns the state of v for the status. A roll, which restarts the instances one by one,
// waits for a view that is loading. So classify must not return ViewLoading if the load depends on
// the roll, or if the results are paused until the roll ends.
func (v *view) classify(state follow.State, known *commits.State) jobstatus.ViewState {
	// Either the follower has failed, or the instance cannot find out whether there is a commit.
	failing := state.Failed || known.Commit == nil && !errors.Is(known.Err, commits.ErrNone)
	switch stalled := v.progress.stalled(state.Loaded); {
	case state.Version != nil:
		return jobstatus.ViewReady
	case failing && stalled:
		return jobstatus.ViewFailed
	case known.Commit == nil:
		return jobstatus.ViewStarting
	}

	switch cut := known.Commit.Cut(v.Schema.View); {
	// A repair or an edit is rewriting the rows, or has stopped the results.
	case cut.Mixed, cut.Replaying, cut.Repair.In(checkpoint.Pausing):
		return jobstatus.ViewWaiting
	// The checkpoint does not know the view's topic.
	case len(cut.Ends) == 0:
		return jobstatus.ViewAbsent
	// An error that is no failure means that the load waits for a later commit. None has come for
	// commitPatience, so the job seems to be idle.
	case state.Err != nil && !failing && time.Since(cut.Learned) > commitPatience:
		return jobstatus.ViewWaiting
	}
	return jobstatus.ViewLoading
}
