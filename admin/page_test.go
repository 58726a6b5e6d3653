package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

type secretLetters struct{}

func (secretLetters) Latest(context.Context) ([]DeadLetter, error) {
	return []DeadLetter{{Key: &Excerpt{Text: "secret"}}}, nil
}

type secretResults struct{}

func (secretResults) Latest(_ context.Context, sink string) ([]SinkRecord, error) {
	if sink != "out" {
		return nil, NewChangeError(UnknownSink, "no such sink")
	}
	return []SinkRecord{{Value: &Excerpt{Text: "secret"}}}, nil
}

func TestPageRoutes(t *testing.T) {
	h := (&Server{opts: Options{
		Job: jobWith(healthy()), Metrics: NewMetrics(), Token: testToken, DeadLetters: secretLetters{},
		Sinks:  secretResults{},
		Script: &jobstatus.Script{SQL: "SELECT 1"},
	}}).handler()
	for _, c := range []struct {
		path, token string
		status      int
		kind, says  string
	}{
		{"/", "", 200, "text/html", "<title>Weir</title>"},
		{"/", "", 200, "text/html", "location.reload()"},
		{"/assets/main.js", "", 200, "text/javascript", "import"},
		{"/assets/page.css", "", 200, "text/css", "body"},
		{"/assets/icon.svg", "", 200, "image/svg+xml", "<svg"},
		{"/assets/", "", 404, "text/plain", ""},
		{"/assets/other.js", "", 404, "text/plain", ""},
		{"/other", "", 404, "text/plain", ""},
		{"/api/v1/other", "", 404, "text/plain", ""},
		{"/api/v1/access", "", 200, "application/json", `"reason": "unauthorized"`},
		{"/api/v1/access", testToken, 200, "application/json", `"allowed": true`},
		{"/api/v1/script", "", 401, "application/json", "requires the instance's http.token"},
		{"/api/v1/script", testToken, 200, "application/json", `"sql": "SELECT 1"`},
		{"/api/v1/dead-letters", "", 401, "application/json", "requires the instance's http.token"},
		{"/api/v1/dead-letters", testToken, 200, "application/json", `"text": "secret"`},
		{"/api/v1/sinks/out/records", "", 401, "application/json", "requires the instance's http.token"},
		{"/api/v1/sinks/out/records", testToken, 200, "application/json", `"text": "secret"`},
		{"/api/v1/sinks/other/records", testToken, 404, "application/json", `"reason": "unknown_sink"`},
	} {
		r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, c.path, nil), httptest.NewRecorder()
		if c.token != "" {
			r.Header.Set("Authorization", "Bearer "+c.token)
		}
		h.ServeHTTP(w, r)
		header := w.Header()
		if w.Code != c.status || !strings.HasPrefix(header.Get("Content-Type"), c.kind) ||
			!strings.Contains(w.Body.String(), c.says) {
			t.Errorf("%s: status %d, %s: %.200s", c.path, w.Code, header.Get("Content-Type"), w.Body)
		}
		policy := header.Get("Content-Security-Policy")
		strict := strings.HasPrefix(policy, "default-src 'none'") &&
			strings.Contains(policy, "frame-ancestors 'none'") && !strings.Contains(policy, "unsafe")
		if isFile := w.Code == 200 && c.kind != "application/json"; header.Get("X-Content-Type-Options") != "nosniff" ||
			isFile && !strict {
			t.Errorf("%s: headers %v", c.path, header)
		}
	}
}

func TestAccessAsksARemoteBrowserForTheReadToken(t *testing.T) {
	h := (&Server{opts: Options{Job: jobWith(healthy()), Metrics: NewMetrics(), ReadToken: testToken}}).handler()
	for token, views := range map[string]string{
		"other": `{"allowed":false,"reason":"unauthorized"}`, testToken: `{"allowed":true}`,
	} {
		r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/api/v1/access", nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		h.ServeHTTP(w, r)
		want := `{"allowed":false,"reason":"` + string(NotAllowed) + `","views":` + views + "}"
		if got := strings.Join(strings.Fields(w.Body.String()), ""); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
