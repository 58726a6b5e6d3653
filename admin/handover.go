package admin

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/redact"
)

const (
	handoverPath = "/api/v1/handover"
	// maxHandoverWaiters bounds the requests that wait on the open route. Each holds a connection.
	// Without a bound they could use up maxConnections, and lock out the health probes.
	maxHandoverWaiters = 16
)

// Handover makes an instance give away its subtasks and leadership while the process stays up.
//
// An implementation should also have the method Leaving() bool, which reports whether a handover
// or a shutdown has begun. Without it, a request waits for the whole timeout even if none begins.
type Handover interface {
	// StartHandover begins the handover, unless it has begun. It does not block.
	StartHandover()
	// AwaitHandover waits until the instance has left the job, and describes the outcome. It returns
	// an error if the instance has left without a final checkpoint, or if ctx ends first.
	AwaitHandover(ctx context.Context) (outcome string, err error)
	// HandoverTimeout returns the longest time that a handover takes.
	HandoverTimeout() time.Duration
}

// HandedOver is the response of the handover routes.
type HandedOver struct {
	Job      string `json:"job"`
	Instance string `json:"instance"`
	// Outcome tells what became of the subtasks.
	Outcome string `json:"outcome"`
}

// Undrained is the Reason of a handover that has ended without a final checkpoint.
const Undrained Reason = "undrained"

// handoverGrace is how long a GET waits for a handover to begin. Weir may run as a sidecar in the
// pod of a service that its operators call. Weir's preStop hook then sends the POST, and that of
// the service sends a GET to wait for the handover. Kubernetes runs both hooks at the same time, so
// the GET can arrive first. If only the service restarts, no POST follows, and that restart is
// delayed by handoverGrace.
const handoverGrace = 3 * time.Second

// leaving reports whether the instance has begun to leave its job, and whether that is known.
func (s *Server) leaving() (leaving, known bool) {
	h, known := s.opts.Handover.(interface{ Leaving() bool })
	return known && h.Leaving(), known
}

// startHandover serves the POST route, which begins a handover and waits for its end.
func (s *Server) startHandover(w http.ResponseWriter, r *http.Request) {
	if refusal := s.authorize(r, "a handover"); refusal != nil {
		s.answer(w, nil, refusal)
		return
	}
	if s.opts.Handover != nil {
		s.opts.Logger.Info("handover requested over HTTP", "client", r.RemoteAddr)
		s.opts.Handover.StartHandover()
	}
	s.awaitHandover(w, r)
}

// watchHandover serves the GET route, which only waits for a handover and needs no authorization.
// The preStop hook of a service in the same pod uses it, so that the service outlives the subtasks
// that call it.
func (s *Server) watchHandover(w http.ResponseWriter, r *http.Request) {
	defer s.handoverWaiters.Add(-1)
	if s.handoverWaiters.Add(1) > maxHandoverWaiters {
		s.answer(w, nil, NewChangeError(NotReady, "%d requests already wait for a handover: try again", maxHandoverWaiters))
		return
	}
	s.awaitHandover(w, r)
}

// awaitHandover waits for the end of a handover and sends the outcome. It gives up with NotReady if
// no handover has begun after handoverGrace, or if the handover exceeds its timeout. Any other
// failure is sent as Undrained, with a redacted text unless the client may see records.
func (s *Server) awaitHandover(w http.ResponseWriter, r *http.Request) {
	h := s.opts.Handover
	if h == nil {
		s.answer(w, nil, NewChangeError(NotReady, "the job has not started yet, so this instance has nothing to hand over"))
		return
	}
	wait := h.HandoverTimeout() + handoverGrace
	// The wait may be longer than the server's writeTimeout, so extend the deadline. That fails
	// only for a ResponseWriter without deadlines, which needs no extension.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(wait + writeTimeout))
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	grace := time.AfterFunc(handoverGrace, func() {
		if leaving, known := s.leaving(); known && !leaving {
			cancel()
		}
	})
	defer grace.Stop()

	began := time.Now()
	outcome, err := h.AwaitHandover(ctx)
	switch {
	case err == nil:
		own := s.opts.Job.Own()
		s.answer(w, HandedOver{Job: own.Job, Instance: own.Instance, Outcome: outcome}, nil)
	case ctx.Err() != nil && errors.Is(err, ctx.Err()):
		s.answer(w, nil, NewChangeError(NotReady, "no handover was completed within %v; weir handover starts one",
			duration.Format(time.Since(began).Round(time.Second))))
	case s.maySeeRecords(r):
		s.answer(w, nil, NewChangeError(Undrained, "%v", err))
	default:
		s.answer(w, nil, NewChangeError(Undrained, "%s", redact.Error(err)))
	}
}

// HandOver asks the instance at address (host:port or a URL) to give away its subtasks and
// leadership, and waits until it has. If the instance has left without a final checkpoint, the
// error is a *ChangeError with the reason Undrained.
func HandOver(ctx context.Context, client *http.Client, address string) (HandedOver, error) {
	var done HandedOver
	_, err := ask(ctx, client, http.MethodPost, address, handoverPath, &done)
	return done, err
}
