package s3test

import (
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"
)

// Proxy forwards requests to a server, and fails some in ways that a client must tolerate.
type Proxy struct {
	// URL is its address.
	URL  string
	next *httputil.ReverseProxy
	mu   struct {
		sync.Mutex
		random *rand.Rand
		// share is the probability of a fault. faults counts the faults so far, by kind.
		share  float64
		faults map[string]int
		// held is the name suffix given to Hold. came is closed when a matching write arrives.
		held string
		came chan struct{}
	}
}

// Fail starts a proxy in front of the server. Each request fails with the probability share, drawn
// from seed.
func (s *Server) Fail(t testing.TB, seed uint64, share float64) *Proxy {
	t.Helper()
	to, err := url.Parse(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{next: &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(to)
			r.Out.Host = r.In.Host // the signature covers the host
		},
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo),
	}}
	p.mu.random, p.mu.share, p.mu.faults = rand.New(rand.NewPCG(seed, 1)), share, map[string]int{}
	front := httptest.NewUnstartedServer(p)
	front.Config.ErrorLog = p.next.ErrorLog
	front.Start()
	t.Cleanup(front.Close)
	p.URL = front.URL
	return p
}

// Set changes the probability of a fault.
func (p *Proxy) Set(share float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.share = share
}

// Faults returns how often each fault has occurred.
func (p *Proxy) Faults() map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := map[string]int{}
	for name, n := range p.mu.faults {
		all[name] = n
	}
	return all
}

// Hold blocks the next write of an object whose name ends with name. The sender gets no response.
// came is closed when that write arrives.
func (p *Proxy) Hold(name string) (came <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.held, p.mu.came = name, make(chan struct{})
	return p.mu.came
}

// holds reports whether r is the write that Hold waits for. If so, it signals that and ends the
// hold, so that only one write is blocked.
func (p *Proxy) holds(r *http.Request) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.held == "" || r.Method != http.MethodPut || !strings.HasSuffix(r.URL.Path, p.mu.held) {
		return false
	}
	p.mu.held = ""
	close(p.mu.came)
	return true
}

// The faults.
const (
	unavailable = "503 in place of an answer"
	slow        = "slow answer"
	lostRequest = "connection cut before the request was carried out"
	lostAnswer  = "connection cut after the request was carried out"
	halfAnswer  = "connection cut in the middle of the answer"
)

// slowness is the maximum delay of a slow response.
const slowness = 500 * time.Millisecond

// draw chooses the fault of a request, or "" for none. delay matters only for the fault slow.
func (p *Proxy) draw() (fault string, delay time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.random.Float64() >= p.mu.share {
		return "", 0
	}
	all := []string{unavailable, slow, lostRequest, lostAnswer, halfAnswer}
	fault = all[p.mu.random.IntN(len(all))]
	p.mu.faults[fault]++
	return fault, time.Duration(p.mu.random.Int64N(int64(slowness)))
}

// ServeHTTP forwards a request, or injects a fault. A panic with http.ErrAbortHandler makes the
// HTTP server cut the connection.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if p.holds(r) {
		_, _ = io.Copy(io.Discard, r.Body) // the server notices a disconnect only after the body is read
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	}
	fault, delay := p.draw()
	switch fault {
	case unavailable:
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	case lostRequest:
		panic(http.ErrAbortHandler)
	case slow:
		wait(r.Context(), delay)
	case lostAnswer:
		p.next.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	case halfAnswer:
		answer := httptest.NewRecorder()
		p.next.ServeHTTP(answer, r)
		for name, values := range answer.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(answer.Code)
		_, _ = w.Write(answer.Body.Bytes()[:answer.Body.Len()/2])
		panic(http.ErrAbortHandler)
	}
	p.next.ServeHTTP(w, r)
}

// wait delays a response. The delay is the fault under test.
func wait(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
