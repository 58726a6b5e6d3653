package serve

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/viewhttp"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
)

func TestARollWaitsOnlyForALoadThatCanEnd(t *testing.T) {
	j := newJob(t)
	v, m := j.instance().views[0], j.commit()
	during := func(phase checkpoint.Phase) commits.State {
		c := &commits.Commit{Manifest: *m}
		c.Repair = &checkpoint.Repair{Phase: phase, Outputs: []checkpoint.Correction{{Topic: j.topic}}}
		return commits.State{Commit: c}
	}
	usual := commits.State{Commit: &commits.Commit{Manifest: *m}}
	v.progress.at = time.Now().Add(-2 * failurePatience)
	for i, c := range []struct {
		state follow.State
		known commits.State
		want  jobstatus.ViewState
	}{
		{follow.State{}, usual, jobstatus.ViewLoading},
		{follow.State{Failed: true}, usual, jobstatus.ViewFailed},
		{follow.State{Err: errors.New("it needs another commit")}, usual, jobstatus.ViewWaiting},
		{follow.State{}, commits.State{Err: commits.ErrNone}, jobstatus.ViewStarting},
		{follow.State{}, commits.State{Err: checkpoint.ErrNotFound}, jobstatus.ViewFailed},
		{follow.State{}, commits.State{Commit: new(commits.Commit)}, jobstatus.ViewAbsent},
		{follow.State{}, during(checkpoint.Pausing), jobstatus.ViewWaiting},
		{follow.State{}, during(checkpoint.Replaying), jobstatus.ViewWaiting},
		{follow.State{}, during(checkpoint.Correcting), jobstatus.ViewWaiting},
		{follow.State{Failed: true, Loaded: 0.1}, usual, jobstatus.ViewLoading},
		{follow.State{}, commits.State{Err: checkpoint.ErrNotFound}, jobstatus.ViewStarting},
	} {
		if got := v.classify(c.state, &c.known); got != c.want {
			t.Errorf("case %d: the view is %s, want %s", i, got, c.want)
		}
	}
}

func TestAStreamOfALoadingViewCanConnectAgain(t *testing.T) {
	in := newJob(t).instance()
	for _, c := range []struct{ query, header, value, want string }{
		{"timeout=0", "User-Agent", "Mozilla/5.0", "200 retry: 1000\n\nevent: refused\ndata: {\"reason\":\"loading\""},
		{"timeout=1m", viewhttp.FailoverHeader, "1", `503 {"reason":"loading"`},
		{"m=1", "User-Agent", "Mozilla/5.0", `400 {"reason":"bad_request"`},
	} {
		r, w := httptest.NewRequest(http.MethodGet, root+"/v?"+c.query, nil), httptest.NewRecorder()
		r.Header.Set("Accept", viewhttp.EventStream)
		r.Header.Set(c.header, c.value)
		began := time.Now()
		in.ServeHTTP(w, r)
		if got := fmt.Sprint(w.Code, " ", w.Body); !strings.HasPrefix(got, c.want) || time.Since(began) >= maxTimeout {
			t.Errorf("%s gives %q after %v", c.query, got, time.Since(began))
		}
	}
}
