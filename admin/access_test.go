package admin

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/remote/secret"
)

const testToken = "0123456789abcdef0123"

// arrivedAt returns the context of a request that the server accepted at a local address.
func arrivedAt(t *testing.T, local string) context.Context {
	return context.WithValue(t.Context(), http.LocalAddrContextKey,
		net.TCPAddrFromAddrPort(netip.MustParseAddrPort(local)))
}

type anyState struct{}

func (anyState) Lookup(context.Context, string, string) ([]byte, error) { return []byte("{}"), nil }

func (anyState) LookupKeys(context.Context, string, []string) ([]byte, error) {
	return []byte("{}"), nil
}

func TestAccess(t *testing.T) {
	const local, pod, right = "127.0.0.1:8470", "192.0.2.1:8470", "Bearer " + testToken
	protected := []string{
		"DELETE " + jobPath, "DELETE " + instancesPath + "weir-2", "GET " + statePath + "count/a", "GET " + profilePath,
	}
	protected = append(protected, "POST "+statePath+"count", "GET /api/v1/dead-letters", "GET "+viewsPath+"/orders")
	open := []string{"GET /", "GET /healthz", "GET /readyz", "GET /metrics", "GET " + jobPath, "GET " + clusterPath}
	for _, c := range []struct {
		name, token, from, to, host, site, authorization string
		want                                             int
	}{
		{name: "IPv4 loopback", from: "127.0.0.1", to: local, host: local, want: 200},
		{name: "IPv6 loopback", from: "[::1]", to: "[::1]:8470", host: "[::1]", want: 200},
		{name: "IPv4-mapped loopback", from: "[::ffff:127.0.0.1]", to: local, host: "localhost:8470", want: 200},
		{name: "another loopback listener", from: "127.0.0.1", to: "127.0.0.2:8470", host: "127.0.0.2:8470", want: 200},
		{name: "mesh proxy to the pod address", from: "127.0.0.6", to: pod, host: "localhost", want: 403},
		{name: "mesh proxy to loopback", from: "127.0.0.6", to: local, host: local, want: 403},
		{name: "loopback to the pod address", from: "127.0.0.1", to: pod, host: local, want: 403},
		{name: "remote", from: "192.0.2.7", to: pod, host: local, want: 403},
		{name: "DNS rebinding", from: "127.0.0.1", to: local, host: "page.example:8470", want: 403},
		{name: "cross-site request", from: "127.0.0.1", to: local, host: local, site: "cross-site", want: 403},
		{name: "address typed into a browser", from: "127.0.0.1", to: local, host: local, site: "none", want: 200},
		{name: "token for a server without one", from: "192.0.2.7", to: pod, host: pod, authorization: right, want: 403},
		{
			name: "remote with the token", token: testToken, from: "192.0.2.7", to: pod, host: "weir.example",
			authorization: right, want: 200,
		},
		{
			name: "lower-case scheme", token: testToken, from: "192.0.2.7", to: pod, host: pod,
			authorization: "bearer " + testToken, want: 200,
		},
		{name: "local without the token", token: testToken, from: "127.0.0.1", to: local, host: local, want: 401},
		{
			name: "prefix of the token", token: testToken, from: "127.0.0.1", to: local, host: local,
			authorization: right[:len(right)-1], want: 401,
		},
		{
			name: "empty token", token: testToken, from: "127.0.0.1", to: local, host: local,
			authorization: "Bearer ", want: 401,
		},
		{
			name: "another scheme", token: testToken, from: "127.0.0.1", to: local, host: local,
			authorization: "Basic " + testToken, want: 401,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			stopped := false
			h := (&Server{opts: Options{
				Job: jobWith(healthy()), Group: fakeGroup{true}, State: anyState{}, Stop: func() { stopped = true }, Token: c.token,
				Metrics: NewMetrics(), ReadyWithin: time.Hour, Logger: slog.New(slog.DiscardHandler), Views: anyViews{},
			}}).handler()
			for want, routes := range map[*int][]string{&c.want: protected, new(200): open} {
				for _, route := range routes {
					method, path, _ := strings.Cut(route, " ")
					r, w := httptest.NewRequestWithContext(arrivedAt(t, c.to), method, path,
						strings.NewReader(`{"keys":["a"]}`)), httptest.NewRecorder()
					r.RemoteAddr, r.Host = c.from+":5000", c.host
					r.Header.Set("Sec-Fetch-Site", c.site)
					r.Header.Set("Authorization", c.authorization)
					h.ServeHTTP(w, r)
					challenged := w.Header().Get("WWW-Authenticate") != ""
					if w.Code != *want || challenged != (w.Code == 401) || strings.Contains(w.Body.String(), testToken[:16]) {
						t.Errorf("%s: status %d, want %d; challenge %v; %.200s", route, w.Code, *want, challenged, w.Body)
					}
				}
			}
			if stopped != (c.want == 200) {
				t.Errorf("stopped = %v", stopped)
			}
		})
	}
}

func TestARotatedTokenReplacesTheOldOne(t *testing.T) {
	const next = "next-" + testToken
	path := filepath.Join(t.TempDir(), "token")
	s := &Server{opts: Options{Token: testToken, TokenFile: secret.NewText("http.token_file", path, testToken, nil)}}
	for _, step := range [][2]string{{testToken, testToken}, {next, next}, {"", next}} {
		if err := os.WriteFile(path, []byte(step[0]), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, token := range []string{testToken, next, ""} {
			r := &http.Request{Header: http.Header{"Authorization": {"Bearer " + token}}}
			if allowed := s.authorize(r, "reading") == nil; allowed != (token == step[1]) {
				t.Errorf("the file holds %q, and %q is allowed: %t", step[0], token, allowed)
			}
		}
	}
}

func TestClearTextTokenWarning(t *testing.T) {
	for listen, want := range map[string]bool{"127.0.0.1:0": false, "0.0.0.0:0": true} {
		var log bytes.Buffer
		s, err := Listen(t.Context(), Options{
			Listen: listen, Token: testToken, Job: jobWith(healthy()), Metrics: NewMetrics(),
			Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		s.listener.Close()
		if strings.Contains(log.String(), "clear text") != want || strings.Contains(log.String(), testToken) {
			t.Errorf("%s: log %q", listen, &log)
		}
	}
	for address, want := range map[string]bool{
		"127.0.0.1:8470": false, "0.0.0.0:8470": false, "http://[::1]:8470": false, "https://weir.example": false,
		"weir.example:8470": true, "http://192.0.2.1:8470": true,
	} {
		if got := (Endpoint{Address: address, Token: testToken}).ExposesToken(); got != want {
			t.Errorf("%s: ExposesToken = %v", address, got)
		}
	}
}

func TestTokenDoesNotFollowRedirects(t *testing.T) {
	var reached atomic.Bool
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Store(true) }))
	defer other.Close()
	first := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	defer first.Close()
	e := Endpoint{Address: first.URL, Token: testToken}
	if _, err := Fetch(t.Context(), e.Client(time.Minute), e.URL()); err == nil || reached.Load() {
		t.Errorf("error %v, redirect followed: %v", err, reached.Load())
	}
}
