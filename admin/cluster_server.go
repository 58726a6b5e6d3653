package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// This file serves the routes below /api/v1/cluster. It also has answer, with which most other
// routes send their JSON responses.

const (
	clusterPath   = "/api/v1/cluster"
	instancesPath = clusterPath + "/instances/"
	// changeTimeout bounds a change of the cluster. It is shorter than writeTimeout, so that the
	// response can still be sent.
	changeTimeout = 15 * time.Second
)

// status returns the HTTP status for r.
func (r Reason) status() int {
	switch r {
	case NotCoordinator:
		return http.StatusMisdirectedRequest
	case NotMember, OneInstance, UnknownSink:
		return http.StatusNotFound
	case NoQuorum:
		return http.StatusConflict
	case NotAllowed:
		return http.StatusForbidden
	case Unauthorized:
		return http.StatusUnauthorized
	case NotReady, Undrained:
	}
	return http.StatusServiceUnavailable
}

// group returns a handler that calls answer with Options.Group and sends the result. A job of a
// single instance has no Group, and refuses the request with the reason OneInstance.
func (s *Server) group(answer func(*http.Request, Group) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var doc any
		err := error(NewChangeError(OneInstance,
			"this job runs as a single instance: its pipeline file has no cluster section"))
		if s.opts.Group != nil {
			doc, err = answer(r, s.opts.Group)
		}
		s.answer(w, doc, err)
	}
}

// answer sends doc as JSON, or err if it is not nil. A *ChangeError gets the HTTP status of its
// Reason. Any other error gets status 500 and an empty Reason, by which the client tells the two
// apart.
func (s *Server) answer(w http.ResponseWriter, doc any, err error) {
	status := http.StatusOK
	if err != nil {
		status = http.StatusInternalServerError
		refusal := &ChangeError{Text: err.Error()}
		if errors.As(err, &refusal) {
			status = refusal.Reason.status()
		}
		doc = refusal
	}
	text, err := json.MarshalIndent(doc, "", "  ")
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	s.writeStatus(w, status, "application/json", append(text, '\n'))
}

func showCluster(_ *http.Request, g Group) (any, error) {
	c, ok := g.Cluster()
	if !ok {
		return nil, NewChangeError(NotReady,
			"this instance has not joined a cluster yet: it is still connecting to Kafka; see weir status")
	}
	c.SchemaVersion, c.Time = ClusterSchemaVersion, time.Now()
	c.Servers, c.Participants, c.Prepared = jobstatus.OrEmpty(c.Servers), jobstatus.OrEmpty(c.Participants),
		jobstatus.OrEmpty(c.Prepared)
	return c, nil
}

func (s *Server) removeInstance(r *http.Request, g Group) (any, error) {
	if refusal := s.authorize(r, "removing an instance"); refusal != nil {
		return nil, refusal
	}
	ctx, cancel := context.WithTimeout(r.Context(), changeTimeout)
	defer cancel()
	return g.Remove(ctx, r.PathValue("instance"))
}
