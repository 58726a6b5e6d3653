package admin

import (
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// A health probe with the query views=1 fails until the instance has loaded its views, and that
// needs a committed checkpoint. commitGrace is how long the probe fails on a new instance that
// knows of no checkpoint. Without a limit, a service that reads the views and relies on this probe
// would stay out of its load balancer for as long as Kafka is down.
const commitGrace = 30 * time.Second

// probe returns the handler of /healthz or /readyz, which fails if check does.
//
// With the query views=1, the probe also fails until this instance has loaded the views that the
// pipeline declares. After the first success it ignores the views: a later load can affect all
// instances at once, and they would all fail their probes together.
func (s *Server) probe(check func(*jobstatus.Status) error) http.HandlerFunc {
	var passed atomic.Bool
	plain := s.verdict(check)
	withViews := s.verdict(func(st *jobstatus.Status) error {
		if err := check(st); err != nil || passed.Load() {
			return err
		}
		if pending := s.pendingView(st); pending != "" {
			return errors.New(pending)
		}
		passed.Store(true)
		return nil
	})

	return func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Query().Get("views") {
		case "", "0", "false":
			plain(w, r)
		default:
			withViews(w, r)
		}
	}
}

// pendingView describes a declared view that this instance is still loading, or returns "".
//
// A view in the state ViewStarting waits for a committed checkpoint. It counts as pending only
// while one can be expected soon: during commitGrace, or if the job is ready and so is committing.
func (s *Server) pendingView(st *jobstatus.Status) string {
	own := slices.DeleteFunc(slices.Clone(st.Views), func(v jobstatus.View) bool { return v.Instance != st.Instance })
	if st.Time.Sub(st.Started) < commitGrace || st.Ready(s.opts.ReadyWithin) == nil {
		return jobstatus.PendingView(own, jobstatus.ViewLoading, jobstatus.ViewStarting)
	}
	return jobstatus.PendingView(own, jobstatus.ViewLoading)
}
