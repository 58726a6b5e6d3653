package admin

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

type anyViews struct{}

func (anyViews) ServeHTTP(http.ResponseWriter, *http.Request) {}

func (anyViews) Interrupt() {}

func (anyViews) Stats() []ViewStats { return []ViewStats{{View: "orders", Reads: 7}} }

func TestTheReadTokenAllowsOnlyViews(t *testing.T) {
	const readToken = "read-" + testToken
	for token, refused := range map[string]int{testToken: 401, "": 403} {
		h := (&Server{opts: Options{
			Job: jobWith(healthy()), State: anyState{}, Views: anyViews{}, Stop: func() {}, Group: fakeGroup{true},
			Token: token, ReadToken: readToken, Metrics: NewMetrics(), Logger: slog.New(slog.DiscardHandler),
		}}).handler()
		expect := func(route, sent string, want int) string {
			method, path, _ := strings.Cut(route, " ")
			r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
			r.Header.Set("Authorization", "Bearer "+sent)
			h.ServeHTTP(w, r)
			if w.Code != want {
				t.Errorf("%s with %q: status %d, want %d", route, sent, w.Code, want)
			}
			return w.Body.String()
		}

		for _, route := range []string{"GET " + viewsPath, "POST " + viewsPath + "/orders", "GET " + viewsPath + "/a//."} {
			expect(route, readToken, 200)
			expect(route, "", 401)
			expect(route, readToken+"x", 401)
		}
		for _, route := range []string{
			"DELETE " + jobPath, "DELETE " + instancesPath + "weir-2", "GET " + statePath + "count/a", "GET " + profilePath,
			"GET /api/v1/dead-letters", "GET /api/v1/sinks/out/records",
		} {
			expect(route, readToken, refused)
		}
		if !strings.Contains(expect("GET /metrics", "", 200), `weir_view_reads_total{view="orders"} 7`) {
			t.Error("the metrics lack the view")
		}
	}
}

func TestViewsLeaveConnectionsToProbes(t *testing.T) {
	s := &Server{opts: Options{Views: anyViews{}, ReadToken: testToken}}
	for open, want := range map[int64]int{maxViewConnections: 200, maxViewConnections + 1: 503} {
		s.connections.open.Store(open)
		r, w := httptest.NewRequest(http.MethodGet, viewsPath, nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+testToken)
		s.withViews(nil).ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("status %d with %d connections, want %d", w.Code, open, want)
		}
	}
}
