package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

const (
	clusterPath   = "/api/v1/cluster"
	instancesPath = clusterPath + "/instances/"
	// changeTimeout bounds a change of the cluster; it is shorter than the time to write its answer.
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

// group returns the handler of a request to a job of several instances.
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
