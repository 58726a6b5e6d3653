package admin

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// slowStore takes a second for each listing.
type slowStore struct {
	calls atomic.Int64
	list  []Savepoint
	err   error
}

func (s *slowStore) Savepoints(ctx context.Context) ([]Savepoint, error) {
	s.calls.Add(1)
	time.Sleep(time.Second)
	return s.list, errors.Join(s.err, ctx.Err())
}

func TestSavepointRequestsShareAListing(t *testing.T) {
	for want, store := range map[string]*slowStore{
		`"savepoints": []`:  {},
		`"scheduled": true`: {list: []Savepoint{{Name: "a", Scheduled: true}}},
		"no route to store": {err: errors.New("no route to store")},
	} {
		synctest.Test(t, func(t *testing.T) {
			handler := (&Server{opts: Options{Savepoints: store}}).savepoints()
			request := func(ctx context.Context) *httptest.ResponseRecorder {
				w := httptest.NewRecorder()
				handler(w, httptest.NewRequestWithContext(ctx, http.MethodGet, savepointsPath, nil))
				return w
			}
			gone, cancel := context.WithCancel(t.Context())
			cancel()
			var clients sync.WaitGroup
			clients.Go(func() { request(gone) }) // the first client leaves, which must not fail the others
			synctest.Wait()
			for range 20 {
				clients.Go(func() {
					for range 15 {
						w := request(t.Context())
						if !strings.Contains(w.Body.String(), want) || (w.Code == http.StatusOK) != (store.err == nil) {
							t.Errorf("%d %s, want %s", w.Code, w.Body, want)
						}
						time.Sleep(time.Second)
					}
				})
			}
			clients.Wait()
			if n := store.calls.Load(); n != 2 {
				t.Errorf("300 requests in 17 seconds caused %d listings, want 2", n)
			}
		})
	}
}

func TestSavepointMetrics(t *testing.T) {
	metrics := func(p *jobstatus.SavepointSchedule) string {
		return scrape(t, &Server{opts: Options{Job: jobWith(jobstatus.Status{SavepointSchedule: p}), Metrics: NewMetrics()}})
	}
	body := metrics(&jobstatus.SavepointSchedule{IntervalSeconds: 3600, Failures: 2, Active: true, AgeSeconds: 7})
	for _, line := range []string{
		"weir_savepoint_age_seconds 7", "weir_savepoint_interval_seconds 3600", "weir_savepoint_failures_total 2",
	} {
		if !strings.Contains(body, "\n"+line+"\n") {
			t.Errorf("missing: %s", line)
		}
	}
	if strings.Contains(metrics(&jobstatus.SavepointSchedule{IntervalSeconds: 3600}), "weir_savepoint_age") {
		t.Error("a follower reports an age")
	}
	if strings.Contains(metrics(nil), "weir_savepoint") {
		t.Error("a job without a schedule has its metrics")
	}
}
