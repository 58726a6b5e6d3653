package admin

import (
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// commitGrace is how long after its start an instance that knows no commit may fail a probe for its views.
// A longer wait would keep a service out of its load balancer while Kafka is down.
const commitGrace = 30 * time.Second

// probe answers a health route. With views=1, it also fails during the first load of the declared views.
// That ends with the first success, because a later load can affect all instances at once.
func (s *Server) probe(check func(*Status) error) http.HandlerFunc {
	var passed atomic.Bool
	plain := s.verdict(check)
	withViews := s.verdict(func(st *Status) error {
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

func (s *Server) pendingView(st *Status) string {
	own := slices.DeleteFunc(slices.Clone(st.Views), func(v View) bool { return v.Instance != st.Instance })
	if st.Time.Sub(st.Started) < commitGrace || st.Ready(s.opts.ReadyWithin) == nil {
		return jobstatus.PendingView(own, jobstatus.ViewLoading, jobstatus.ViewStarting)
	}
	return jobstatus.PendingView(own, jobstatus.ViewLoading)
}
