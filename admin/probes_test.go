package admin

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestProbesWaitOnlyForTheFirstLoadOfViews(t *testing.T) {
	job := jobWith(healthy())
	url := serve(t, job)
	for i, c := range []struct {
		path  string
		job   jobstatus.State
		up    time.Duration
		state jobstatus.ViewState
		want  int
	}{
		{"/readyz", jobstatus.Running, time.Hour, jobstatus.ViewLoading, 200},
		{"/readyz?views=0", jobstatus.Running, time.Hour, jobstatus.ViewLoading, 200},
		{"/readyz?views=1", jobstatus.Recovering, time.Hour, jobstatus.ViewAbsent, 503},
		{"/readyz?views=1", jobstatus.Running, time.Hour, jobstatus.ViewStarting, 503},
		{"/readyz?views=1", jobstatus.Running, time.Hour, jobstatus.ViewLoading, 503},
		{"/readyz?views=1", jobstatus.Running, time.Hour, jobstatus.ViewAbsent, 200},
		{"/readyz?views=1", jobstatus.Running, time.Hour, jobstatus.ViewLoading, 200},
		{"/healthz?views=1", jobstatus.Starting, 0, jobstatus.ViewStarting, 503},
		{"/healthz?views=1", jobstatus.Recovering, time.Hour, jobstatus.ViewLoading, 503},
		{"/healthz?views=1", jobstatus.Starting, time.Minute, jobstatus.ViewStarting, 200},
	} {
		s := healthy()
		s.State, s.Started = c.job, time.Now().Add(-c.up)
		s.Views = []jobstatus.View{
			{Instance: "other", Declared: true, State: jobstatus.ViewLoading},
			{Instance: s.Instance, State: jobstatus.ViewLoading},
			{Instance: s.Instance, Declared: true, State: c.state},
		}
		job.status.Store(&s)
		if code, body := get(t, url+c.path); code != c.want {
			t.Errorf("step %d: %s gives %d %s", i, c.path, code, body)
		}
	}
}

// briefedJob is a job whose brief differs from its status.
type briefedJob struct {
	Job
	brief jobstatus.Status
}

func (j briefedJob) Brief() jobstatus.Status { return j.brief }

func TestProbesUseTheBriefOfAJob(t *testing.T) {
	s := &Server{opts: Options{Job: briefedJob{jobWith(jobstatus.Status{State: jobstatus.Recovering}), healthy()}}}
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/readyz", nil)
	if probed, shown := s.briefFor(r).State, s.statusFor(r).State; probed != jobstatus.Running ||
		shown != jobstatus.Recovering {
		t.Errorf("the probes see a job that is %s, and the status shows one that is %s", probed, shown)
	}
}
