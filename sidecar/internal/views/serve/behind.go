package serve

import (
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewhttp"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
)

// Every instance serves every view. If one lags, as when it has lost its connection to Kafka, a
// client is better off with another. This file detects that, and asks the clients that can fail
// over to move on.

const (
	// behindAfter is how long an instance may lag before it sends its clients to the others.
	behindAfter = 3 * time.Second
	// behindPoll is how often a waiting read checks whether the instance lags by that much.
	behindPoll = time.Second
	// hintPause is the least time between two replies that send a client away. In an outage of Kafka all
	// instances are behind, and each read would otherwise need a new connection.
	hintPause = 10 * time.Millisecond
)

// shouldLeave reports whether the client of q fails over, and another instance may have later rows
// than v. That is so if this instance has known of a later committed checkpoint for more than
// behindAfter, or if it cannot learn of commits and v is older than behindAfter. While a repair or
// an edit has rewritten only some of the view's rows (Cut.Mixed), no instance can advance, so the
// client stays.
func (s *Server) shouldLeave(q *request, v *follow.Version) bool {
	known := s.commits.State()
	behind := v.Superseded() > behindAfter || known.Err != nil && v.Age() > behindAfter
	return behind && viewhttp.FailsOver(q.Request) && !known.Commit.Cut(q.view.Schema.View).Mixed
}

// awaitReply waits for a version that satisfies q, for a request with a single reply. An instance
// that lags still answers, because the others may be no better. It asks the client to send the next
// request elsewhere.
func (s *Server) awaitReply(w http.ResponseWriter, q *request) (answer, error) {
	a, err := s.await(q)
	if err != nil || !s.shouldLeave(q, a.Version) {
		return a, err
	}
	if last := s.hinted.Load(); last == nil || time.Since(*last) >= hintPause {
		s.hinted.Store(new(time.Now()))
		a.behind = true
		w.Header().Set("Connection", "close") // a new connection can lead to another instance
	}
	return a, nil
}
