package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestProfilesAreForThisMachine(t *testing.T) {
	s := serveGroup(t, fakeGroup{true})
	for _, c := range []struct {
		path, from string
		want       int
		text       string
	}{
		{"heap?debug=1", "127.0.0.1:5000", http.StatusOK, "heap profile"},
		{"", "[::1]:5000", http.StatusOK, "goroutine"},
		{"heap?debug=1", "10.0.0.7:5000", http.StatusForbidden, "only from 127.0.0.1"},
	} {
		r := httptest.NewRequestWithContext(arrivedAt(t, "127.0.0.1:8470"), http.MethodGet, profilePath+c.path, nil)
		r.RemoteAddr, r.Host = c.from, "localhost:8470"
		w := httptest.NewRecorder()
		s.handler().ServeHTTP(w, r)
		if w.Code != c.want || !strings.Contains(w.Body.String(), c.text) {
			t.Errorf("%q from %s: status %d, %.100s", c.path, c.from, w.Code, w.Body)
		}
	}
}
