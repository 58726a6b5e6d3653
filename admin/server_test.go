package admin

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/virtual"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeJob is a job whose status a test sets.
type fakeJob struct {
	status atomic.Pointer[jobstatus.Status]
}

func (j *fakeJob) Status() jobstatus.Status { return *j.status.Load() }
func (j *fakeJob) Brief() jobstatus.Status  { return j.Status() }
func (j *fakeJob) Own() jobstatus.Status    { return j.Status() }

func jobWith(s jobstatus.Status) *fakeJob {
	j := &fakeJob{}
	j.status.Store(&s)
	return j
}

// healthy is a job in order, with one of everything.
func healthy() jobstatus.Status {
	now := time.Now()
	return jobstatus.Status{
		Identity: jobstatus.Identity{Job: "page-views", Instance: "weir-0", Version: "v0.1.0"},
		State:    jobstatus.Running, Attempt: 2, Started: now.Add(-time.Hour), TransactionTimeoutSeconds: 300,
		Checkpoints: jobstatus.Checkpoints{
			Committed: &jobstatus.Committed{ID: 41, Time: now.Add(-time.Second), Manifest: "checkpoint-41/manifest.json"},
			InProgress: []jobstatus.InProgress{
				{ID: 42, Phase: "barrier", Since: now.Add(-100 * time.Millisecond), Acknowledged: []int{1}},
			},
			MaxInFlight: 2, IntervalSeconds: 1,
		},
		Transactions: []jobstatus.Transaction{{TransactionalID: "page-views-0", ProducerID: 7, Epoch: 3,
			Since: now.Add(-time.Second)}},
		Sources: []jobstatus.SourcePartition{
			{Source: "views", Topic: "in", Partition: 0, Position: 90, HighWatermark: 100, Records: 5, Bytes: 50},
			{Source: "views", Topic: "in", Partition: 1, Position: 100, HighWatermark: 103, Records: 6, Bytes: 60},
			{Source: "views", Topic: "in", Partition: 2, Position: 100, HighWatermark: -1},
		},
		Inputs: []jobstatus.InputRisk{{Source: "views", Topic: "in", LeftSeconds: new(60.0), Level: jobstatus.InputNear},
			{Savepoint: "v1", Source: "views", Topic: "in", Level: jobstatus.InputGone}},
		Outputs: []jobstatus.Output{{Output: "counts", Topic: "out", Records: 4, Bytes: 40}},
		Subtasks: []jobstatus.Subtask{
			{Subtask: 0, RecordsIn: 5, Prefetch: jobstatus.Buffer{Bytes: 3, LimitBytes: 10}}, {Subtask: 1, RecordsIn: 6},
		},
		Channels: []jobstatus.Channel{{Edge: "per_page", From: 0, To: 1,
			Buffer: jobstatus.Buffer{Bytes: 9, LimitBytes: 8, Full: true}}},
		States: []jobstatus.OperatorState{{Operator: "per_page", Entries: 12, Bytes: 120, DirtyBytes: 7}},
		Incidents: jobstatus.Incidents{Retries: map[string]int64{"19": 3},
			Restarts: map[jobstatus.Cause]int64{jobstatus.CauseKafka: 1}},
	}
}

// with returns a healthy job's status after a change.
func with(change func(*jobstatus.Status)) jobstatus.Status {
	s := healthy()
	change(&s)
	return s
}

func get(t *testing.T, url string) (int, string) {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	defer http.DefaultClient.CloseIdleConnections()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// serve answers for a job through the handler alone.
func serve(t *testing.T, j Job) string {
	t.Helper()
	return serveServer(t, &Server{opts: Options{Job: j, Metrics: NewMetrics(), ReadyWithin: time.Hour}})
}

func serveServer(t *testing.T, s *Server) string {
	t.Helper()
	h := httptest.NewServer(s.handler())
	t.Cleanup(h.Close)
	return h.URL
}

func TestHealthAndReadiness(t *testing.T) {
	committed := func(age time.Duration) *jobstatus.Committed {
		return &jobstatus.Committed{ID: 41, Time: time.Now().Add(-age)}
	}
	cases := []struct {
		name          string
		status        jobstatus.Status
		health, ready int
		says          string
	}{
		{"in order", healthy(), 200, 200, "ok"},
		{"starting", with(func(s *jobstatus.Status) { s.State = jobstatus.Starting }), 200, 503, "the job is starting"},
		{"restarting", with(func(s *jobstatus.Status) {
			s.State, s.Failures = jobstatus.Recovering, []jobstatus.Failure{{Error: "broker gone"}}
		}),
			200, 503,
			"the job is recovering: broker gone"},
		{"draining", with(func(s *jobstatus.Status) { s.State = jobstatus.Draining }), 200, 503, "the job is draining"},
		{
			"nothing committed", with(func(s *jobstatus.Status) { s.Checkpoints = jobstatus.Checkpoints{} }), 200, 503,
			"no checkpoint is committed yet",
		},
		{"young commit", with(func(s *jobstatus.Status) { s.Checkpoints.Committed = committed(30 * time.Minute) }),
			200, 200, "ok"},
		{"old commit", with(func(s *jobstatus.Status) { s.Checkpoints.Committed = committed(2 * time.Hour) }), 200, 503,
			"acknowledged by 1 of 2 subtasks"},
		{"waiting", with(func(s *jobstatus.Status) {
			s.Checkpoints.Committed, s.LastRetry =
				committed(2*time.Hour), &jobstatus.Retry{Time: time.Now(), Error: "topic out has no leader"}
		}), 200, 503, "tried again because of: topic out has no leader"},
		{"restored", with(func(s *jobstatus.Status) {
			s.Checkpoints.Committed = &jobstatus.Committed{ID: 41, Time: time.Now(), Restored: true}
		}), 200, 503,
			"resumed from checkpoint 41 and has not committed one yet"},
		{
			"without its place",
			with(func(s *jobstatus.Status) { s.Peers = &jobstatus.Peers{Lacks: "it is no member"} }), 200, 503,
			"not ready yet: it is no member",
		},
		{"with its place", with(func(s *jobstatus.Status) { s.Peers = &jobstatus.Peers{} }), 200, 200, "ok"},
		{"left out", with(func(s *jobstatus.Status) {
			s.Peers, s.Members = &jobstatus.Peers{},
				[]jobstatus.Member{{Instance: s.Instance, Role: jobstatus.RoleSpare, LeftOut: "restart it"}}
		}), 200, 200, "ok, but this instance is excluded: restart it"},
		{"input about to go", with(func(s *jobstatus.Status) { s.Inputs[0].Level = jobstatus.InputUrgent }), 200, 200,
			"ok, but retention will delete input of in-0 from offset 0 on before it is processed, in 1m or more: " +
				"raise the topic's retention.ms"},
		{"the same, standing still", with(func(s *jobstatus.Status) {
			s.Checkpoints.Committed, s.Inputs[0].Level = committed(2*time.Hour), jobstatus.InputUrgent
		}), 200, 503, "of 2 subtasks; retention will delete input of in-0 from offset 0 on"},
		{
			"input gone", with(func(s *jobstatus.Status) { s.Inputs[0].Level = jobstatus.InputGone }), 200, 200,
			"ok, but retention has deleted input of in-0 from offset 0 on",
		},
		{"failed", with(func(s *jobstatus.Status) { s.State, s.Reason = jobstatus.Failed, "topic gone" }), 503, 503,
			"topic gone"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			url := serve(t, jobWith(c.status))
			if code, body := get(t, url+"/healthz"); code != c.health {
				t.Errorf("/healthz = %d %q, want %d", code, body, c.health)
			}
			if code, body := get(t, url+"/readyz"); code != c.ready || !strings.Contains(body, c.says) {
				t.Errorf("/readyz = %d %q, want %d with %q", code, body, c.ready, c.says)
			}
		})
	}
}

func TestStatusComesBackThroughTheClient(t *testing.T) {
	url := serve(t, jobWith(healthy()))
	s, err := Fetch(t.Context(), http.DefaultClient, strings.TrimPrefix(url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	if s.SchemaVersion != jobstatus.SchemaVersion || s.Job != "page-views" || s.Checkpoints.Committed.ID != 41 {
		t.Errorf("read back %+v", s)
	}
	if s.Sources[0].Lag != 10 || s.Sources[2].Lag != 0 {
		t.Errorf("lag %d and, without a known end, %d; want 10 and 0", s.Sources[0].Lag, s.Sources[2].Lag)
	}
	if age := s.Checkpoints.Committed.AgeSeconds; age < 1 || age > 60 {
		t.Errorf("age %v s, want about 1", age)
	}
	http.DefaultClient.CloseIdleConnections()
}

// TestTimesOfAnotherClock are brought to the clock here.
func TestTimesOfAnotherClock(t *testing.T) {
	here := time.Now()
	there := here.Add(-time.Hour)
	s := jobstatus.Status{
		Time: there, Checkpoints: jobstatus.Checkpoints{Committed: &jobstatus.Committed{Time: there.Add(-time.Second)}},
		Members: []jobstatus.Member{{Since: there.Add(-time.Minute)}, {}},
	}
	s.ByClockHere(here)
	if !s.Checkpoints.Committed.Time.Equal(here.Add(-time.Second)) ||
		!s.Members[0].Since.Equal(here.Add(-time.Minute)) || !s.Members[1].Since.IsZero() {
		t.Errorf("%+v, %+v at %v", s.Checkpoints.Committed, s.Members, here)
	}
}

func TestStatusHasNoNullLists(t *testing.T) {
	_, body := get(t, serve(t, jobWith(jobstatus.Status{State: jobstatus.Starting}))+"/api/v1/job")
	var doc map[string]any
	if err := json.Unmarshal([]byte(body), &doc); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{
		"transactions", "sources", "outputs", "subtasks", "channels", "states", "failures", "retries", "restarts",
	} {
		if v, ok := doc[name]; !ok || v == nil {
			t.Errorf("%s is %v in a job without any", name, v)
		}
	}
}

// A coordinator has no subtasks until it takes some from the workers.
func TestNestedListsAreNotNull(t *testing.T) {
	s := jobstatus.Status{State: jobstatus.Starting,
		Members: []jobstatus.Member{{Role: jobstatus.RoleCoordinator, Preload: &jobstatus.Preload{}}}}
	s.Checkpoints.InProgress = []jobstatus.InProgress{{}}
	_, body := get(t, serve(t, jobWith(s))+"/api/v1/job")

	if lists := regexp.MustCompile(`"(subtasks|acknowledged)":\s*\[\]`).FindAllString(body, -1); len(lists) != 4 {
		t.Errorf("the empty lists are %q, want four, in %s", lists, body)
	}
}

func TestClientRefusesWhatItDoesNotKnow(t *testing.T) {
	answers := map[string]struct {
		code int
		body string
		want string
	}{
		"newer":       {200, `{"schema_version": 2}`, "schema version 2"},
		"not JSON":    {200, `<html>`, "not a job status"},
		"not found":   {404, `nothing`, "404"},
		"other error": {500, ``, "500"},
	}
	for name, a := range answers {
		h := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(a.code)
			io.WriteString(w, a.body) //nolint:errcheck // the client's test fails then
		}))
		if _, err := Fetch(t.Context(), h.Client(), h.URL); err == nil || !strings.Contains(err.Error(), a.want) {
			t.Errorf("%s: %v, want one that says %q", name, err, a.want)
		}
		h.Close()
	}
	if _, err := Fetch(t.Context(), http.DefaultClient, "127.0.0.1:1"); err == nil ||
		!strings.Contains(err.Error(), "is it running") {
		t.Errorf("nobody there: %v", err)
	}
}

func TestServerOnAFreePortUntilItsContextEnds(t *testing.T) {
	s, err := Listen(t.Context(), Options{Listen: "127.0.0.1:0", Job: jobWith(healthy()), Metrics: NewMetrics()})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Listen(t.Context(), Options{Listen: s.Addr(), Job: s.opts.Job, Metrics: NewMetrics()}); err == nil ||
		!strings.Contains(err.Error(), "http.listen") {
		t.Errorf("second server on %s: %v", s.Addr(), err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	for _, path := range []string{"/healthz", "/readyz", "/metrics", "/api/v1/job"} {
		if code, body := get(t, "http://"+s.Addr()+path); code != 200 {
			t.Errorf("%s = %d %s", path, code, body)
		}
	}
	if code, _ := get(t, "http://"+s.Addr()+"/nothing"); code != 404 {
		t.Errorf("/nothing = %d, want 404", code)
	}
	resp, err := http.Get("http://" + s.Addr() + "/healthz")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if !resp.Close {
		t.Error("a connection stays open after its answer")
	}
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("Run returned %v after a stop", err)
	}
	if _, err := net.DialTimeout("tcp", s.Addr(), time.Second); err == nil {
		t.Error("the server still takes connections after its end")
	}
}

// slowJob answers only when it may.
type slowJob struct{ asked, may chan struct{} }

func (j slowJob) Brief() jobstatus.Status { return j.Status() }

func (j slowJob) Own() jobstatus.Status { return j.Status() }

func (j slowJob) Status() jobstatus.Status {
	j.asked <- struct{}{}
	<-j.may
	return healthy()
}

func TestServerAnswersWhatIsOnItsWayBeforeItEnds(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := slowJob{make(chan struct{}), make(chan struct{})}
		network := virtual.NetworkOf(t)
		s, err := Listen(t.Context(), Options{Listen: "127.0.0.1:0", Job: j, Metrics: NewMetrics(), Network: network})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended, answered := make(chan error, 1), make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		client := &http.Client{Transport: &http.Transport{DialContext: network.Dial}}
		defer client.CloseIdleConnections()
		go func() {
			_, err := Fetch(context.WithoutCancel(ctx), client, s.Addr())
			answered <- err
		}()
		<-j.asked
		cancel()
		synctest.Wait()
		if _, err := network.Dial(t.Context(), "tcp", s.Addr()); err == nil {
			t.Error("a server that is about to end takes connections")
		}
		close(j.may)
		if err := errors.Join(<-answered, <-ended); err != nil {
			t.Error(err)
		}
	})
}
