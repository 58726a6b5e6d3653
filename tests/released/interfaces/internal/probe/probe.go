// Package probe requests each route of the HTTP server, and returns the responses together with the
// pipeline schema. Every field of the served documents is set, so optional JSON fields and conditional
// metrics appear too.
package probe

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/topology"
)

// Result is all that the probe has seen.
type Result struct {
	Schema map[string]any
	// Documents has the JSON form of the types that commands print.
	Documents map[string]json.RawMessage
	// Responses has the response to each request.
	Responses map[string]Response
}

// Response is an HTTP response with its Content-Type.
type Response struct {
	Status     int
	Type, Body string
}

// setup describes the server and the requests.
type setup struct {
	options admin.Options
	status  jobstatus.Status
	// requests have a method, a path and an optional body.
	requests []string
	// causes has the names of the kinds of notices. A notice is a counted event in the status, such
	// as a dropped record. The names must be real ones, because the metrics leave out a cause that
	// the release does not know.
	causes []string
}

// newSetup returns a server with stubs behind all routes, and the requests for those routes. causes
// are the causes of the notices in its status.
func newSetup(causes []string) *setup {
	s := &setup{status: filled[jobstatus.Status](), causes: causes}
	// An entry of Inputs describes either the running job or, if Savepoint is set, a savepoint. The
	// two kinds give different metrics, so the status needs one of each.
	s.status.Inputs = append(s.status.Inputs, s.status.Inputs[0])
	s.status.Inputs[1].Savepoint = ""

	j := job{&s.status}
	s.options = admin.Options{
		Listen: "127.0.0.1:0", Job: j, Group: j, State: j, Stop: func() {}, Metrics: admin.NewMetrics(),
	}
	s.requests = []string{
		"GET /healthz", "GET /readyz", "GET /metrics", "GET /api/v1/job", "GET /api/v1/job?stopping",
		"DELETE /api/v1/job", "GET /api/v1/cluster", "DELETE /api/v1/cluster/instances/known",
		"DELETE /api/v1/cluster/instances/unknown", "GET /api/v1/state/operator/known/key",
		"GET /api/v1/state/operator/unknown", "GET /debug/pprof/", "GET /debug/pprof/heap",
	}

	withPage(s)
	withNotices(s)
	withScript(s)
	withViews(s)
	withReadiness(s)
	return s
}

// Run serves a job that has a notice of each given cause, and returns what a client sees.
func Run(ctx context.Context, causes []string) (*Result, error) {
	result := &Result{Documents: map[string]json.RawMessage{}}
	schema, err := config.Schema()
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(schema, &result.Schema); err != nil {
		return nil, err
	}

	documents := map[string]any{"config.Fault": filled[config.Fault](), "topology.Change": filled[topology.Change]()}
	for name, document := range documents {
		if result.Documents[name], err = json.Marshal(document); err != nil {
			return nil, err
		}
	}

	result.Responses, err = newSetup(causes).serve(ctx)
	return result, err
}

// serve runs the server until it has answered all requests.
func (s *setup) serve(ctx context.Context) (_ map[string]Response, err error) {
	server, err := admin.Listen(ctx, s.options)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	ended := make(chan error)
	go func() { ended <- server.Run(ctx) }()
	defer func() {
		stop()
		err = errors.Join(err, <-ended)
	}()

	responses := map[string]Response{}
	for _, request := range s.requests {
		if responses[request], err = send(ctx, server.Addr(), request); err != nil {
			return nil, err
		}
	}
	return responses, nil
}

// send makes the request in line, which is "METHOD PATH" or "METHOD PATH BODY".
func send(ctx context.Context, address, line string) (Response, error) {
	method, rest, _ := strings.Cut(line, " ")
	path, body, _ := strings.Cut(rest, " ")
	request, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, strings.NewReader(body))
	if err != nil {
		return Response{}, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return Response{}, err
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	return Response{response.StatusCode, response.Header.Get("Content-Type"), string(text)}, err
}
