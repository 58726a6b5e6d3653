package sidecar_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
)

const (
	card      = "CARD-4242"
	testToken = "0123456789abcdef"
)

// viaPeer shows a job as a follower does: the status has passed through JSON and been merged.
type viaPeer struct{ *sidecar.Job }

func (v viaPeer) Status() jobstatus.Status {
	own := v.Job.Status()
	text, _ := json.Marshal(own)
	var sent jobstatus.Status
	_ = json.Unmarshal(text, &sent) // a failure leaves the record out, which the test notices
	coordinator, follower := jobstatus.Status{State: jobstatus.Running}, jobstatus.Status{State: jobstatus.Running}
	coordinator.AddShare(&sent)
	return follower.Within(&coordinator)
}

// serve returns a function that fetches a route of a server for job.
func serve(t *testing.T, job admin.Job, handover admin.Handover) func(path, token string) string {
	server, err := admin.Listen(t.Context(), admin.Options{
		Listen: "127.0.0.1:0", Job: job, Handover: handover, Metrics: admin.NewMetrics(), Token: testToken,
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Run(t.Context()) }()
	t.Cleanup(func() { t.Log("the server has ended:", <-ended) })
	return func(path, token string) string {
		resp, err := admin.Endpoint{Token: token}.Client(0).Get(server.URL() + path)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return string(body)
	}
}

func TestOpenRoutesShowNoRecords(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		operator, deliver string
		// status is that of the service, which echoes its input. The job ends if it is 0.
		status int
	}{
		"expression": {operator: `map: {n: int(card)}`},
		"refused delivery": {
			operator: "filter: true", deliver: `, deliver: {url: "URL"}`, status: http.StatusUnprocessableEntity,
		},
		"invalid call": {operator: `key: key, call: {url: "URL"}`, status: http.StatusServiceUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				http.Error(w, "invalid: "+card, c.status)
			}))
			defer echo.Close()
			b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
			pipeline, err := config.Parse("p.yaml", []byte(strings.ReplaceAll("version: 1\njob: "+b.settings.Job+
				"\nsources: {src: {topic: "+b.in+", format: json, on_error: fail}}\noperators: {op: {from: src, "+c.operator+
				"}}\nsinks: {out: {from: op, topic: "+b.copies+c.deliver+"}}", "URL", echo.URL)), nil)
			if err != nil {
				t.Fatal(err)
			}
			b.settings.Graph = pipeline.Graph
			b.e.Produce(b.in, kafkatest.Record{Key: []byte("k"), Value: []byte(`{"card":"` + card + `"}`)})
			b.start()
			open := []string{"/api/v1/job", "/healthz", "/readyz", "/metrics"}
			servers := []func(path, token string) string{serve(t, b.job, b.job)}
			if c.status == 0 {
				t.Log("the job has ended:", <-b.done)
				open = append(open, "/api/v1/handover")
			} else {
				defer b.crash()
				servers = append(servers, serve(t, viaPeer{b.job}, nil))
			}
			for _, get := range servers {
				b.e.Until("the record shows with the token", func(context.Context) error {
					text := get("/api/v1/job", testToken)
					if !strings.Contains(text, card) || c.deliver != "" && !strings.Contains(text, "deliver is blocked") {
						return errors.New(text)
					}
					return nil
				})
				for _, path := range open {
					if text := get(path, ""); strings.Contains(text, card) || path == open[0] && !strings.Contains(text, redact.Mark) {
						t.Errorf("%s without the token:\n%s", path, text)
					}
				}
			}
		})
	}
}
