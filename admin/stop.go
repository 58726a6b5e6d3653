package admin

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// This file has both sides of a graceful shutdown over HTTP. The client sends DELETE /api/v1/job
// and then polls the status. The server delays its exit until the client has seen how the job
// ended.

// followed is the query parameter with which a client that requested a stop polls for its outcome.
const followed = "stopping"

// farewell tracks a client that waits for the final status of the job.
type farewell struct {
	// awaited is true once a stop was requested. told is closed when the client has fetched the
	// final status.
	awaited atomic.Bool
	once    sync.Once
	told    chan struct{}
}

// note is called after a status was sent. It closes told if the status is final and r is a poll of
// FollowStop. The query parameter tells such a poll from the requests of other clients.
func (f *farewell) note(r *http.Request, st *jobstatus.Status) {
	if r.URL.Query().Has(followed) && (st.State == jobstatus.Stopped || st.State == jobstatus.Failed) {
		f.once.Do(func() { close(f.told) })
	}
}

// TellEnd waits a few seconds at most until the client that requested a stop has fetched the final
// status. Otherwise the process would usually exit before the next poll. It returns at once if no
// stop was requested. Run must keep running meanwhile.
func (s *Server) TellEnd(ctx context.Context) {
	if !s.farewell.awaited.Load() {
		return
	}
	select {
	case <-s.farewell.told:
	case <-time.After(shutdownTimeout):
	case <-ctx.Done():
	}
}

// stop handles a request for a graceful shutdown. It responds at once, and the client polls for the
// outcome; see FollowStop.
func (s *Server) stop(w http.ResponseWriter, r *http.Request) {
	switch refusal := s.authorize(r, "stopping the job"); {
	case refusal != nil:
		s.answer(w, nil, refusal)
	case s.opts.Stop == nil:
		s.answer(w, nil, NewChangeError(NotAllowed,
			"a job with several instances cannot be stopped over HTTP: send SIGTERM to each instance, "+
				"then run weir savepoint create to keep the job's state"))
	default:
		s.farewell.awaited.Store(true)
		s.opts.Logger.Info("graceful shutdown requested over HTTP; taking a last checkpoint", "client", r.RemoteAddr)
		s.opts.Stop()
		s.answer(w, s.statusFor(r), nil)
	}
}

// StopJob asks the job at address (see Fetch) to shut down gracefully, and returns its current
// status. It fails with a *ChangeError if the job refuses.
func StopJob(ctx context.Context, client *http.Client, address string) (jobstatus.Status, error) {
	return askStatus(ctx, client, http.MethodDelete, address, jobPath)
}

// FollowStop asks for the status of a job after StopJob. Poll it until the server is gone. The job
// delays its exit briefly so that the final status can be fetched.
func FollowStop(ctx context.Context, client *http.Client, address string) (jobstatus.Status, error) {
	return askStatus(ctx, client, http.MethodGet, address, jobPath+"?"+followed)
}
