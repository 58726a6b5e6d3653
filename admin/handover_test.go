package admin

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// fakeHandover completes as soon as it is started.
type fakeHandover struct {
	once    sync.Once
	started chan struct{}
	err     error
}

func (h *fakeHandover) StartHandover()                 { h.once.Do(func() { close(h.started) }) }
func (h *fakeHandover) HandoverTimeout() time.Duration { return 25 * time.Second }

// slowHandover tells whether it has begun, and completes after 20 s.
type slowHandover struct {
	fakeHandover
	begun atomic.Bool
}

func newSlowHandover() *slowHandover {
	return &slowHandover{fakeHandover: fakeHandover{started: make(chan struct{})}}
}

func (h *slowHandover) Leaving() bool { return h.begun.Load() }

func (h *slowHandover) StartHandover() {
	h.begun.Store(true)
	time.AfterFunc(20*time.Second, h.fakeHandover.StartHandover)
}

func (h *fakeHandover) AwaitHandover(ctx context.Context) (string, error) {
	select {
	case <-h.started:
		return "the others continue", h.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

const handoverToken = "0123456789abcdef"

// handoverServer returns a function that sends one request to a server with a token.
func handoverServer(t *testing.T, result error) func(method, path, token string) *httptest.ResponseRecorder {
	return serverWith(t, &fakeHandover{started: make(chan struct{}), err: result})
}

// emptyViews answers each read with status 200.
type emptyViews struct{ ViewServer }

func (emptyViews) ServeHTTP(http.ResponseWriter, *http.Request) {}

func serverWith(t *testing.T, h Handover) func(method, path, token string) *httptest.ResponseRecorder {
	s := &Server{opts: Options{
		Job: jobWith(healthy()), Metrics: NewMetrics(), Token: handoverToken, Logger: slog.New(slog.DiscardHandler),
		Handover: h, Views: emptyViews{},
	}}
	handler := s.handler()
	return func(method, path, token string) *httptest.ResponseRecorder {
		r, w := httptest.NewRequestWithContext(t.Context(), method, path, nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		handler.ServeHTTP(w, r)
		return w
	}
}

func TestWaitersBeforeAHandoverAreBoundedAndReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		send := handoverServer(t, nil)
		codes := make(chan int, maxHandoverWaiters)
		for range maxHandoverWaiters {
			go func() { codes <- send(http.MethodGet, handoverPath, "").Code }()
		}
		synctest.Wait()
		if w := send(http.MethodGet, handoverPath, ""); w.Code != http.StatusServiceUnavailable ||
			!strings.Contains(w.Body.String(), "already wait") {
			t.Errorf("one waiter too many: %d %s", w.Code, w.Body)
		}
		if w := send(http.MethodPost, handoverPath, "wrong"); w.Code != http.StatusUnauthorized {
			t.Errorf("POST with a wrong token: %d %s", w.Code, w.Body)
		}
		synctest.Wait()
		if len(codes) > 0 {
			t.Fatal("a waiter returned before the handover")
		}
		if w := send(http.MethodPost, handoverPath, handoverToken); w.Code != http.StatusOK ||
			!strings.Contains(w.Body.String(), "the others continue") {
			t.Errorf("POST: %d %s", w.Code, w.Body)
		}
		for range maxHandoverWaiters {
			if code := <-codes; code != http.StatusOK {
				t.Errorf("a waiter got status %d", code)
			}
		}
		if w := send(http.MethodGet, handoverPath, ""); w.Code != http.StatusOK {
			t.Errorf("GET after the handover: %d %s", w.Code, w.Body)
		}
	})
}

func TestAWaiterGivesUpWithoutAHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		w := handoverServer(t, nil)(http.MethodGet, handoverPath, "")
		if took := time.Since(began); w.Code != http.StatusServiceUnavailable || took != 28*time.Second {
			t.Errorf("%d after %v: %s", w.Code, took, w.Body)
		}
	})
}

// A service that fails its liveness probe runs its preStop hook, although the sidecar stays.
func TestAWaiterStaysOnlyIfAHandoverBegins(t *testing.T) {
	for _, c := range []struct {
		beginsAfter, want time.Duration
		code              int
	}{
		{2 * time.Second, 22 * time.Second, http.StatusOK},
		{time.Hour, 3 * time.Second, http.StatusServiceUnavailable},
	} {
		synctest.Test(t, func(t *testing.T) {
			h, began := newSlowHandover(), time.Now()
			defer time.AfterFunc(c.beginsAfter, h.StartHandover).Stop()
			w := serverWith(t, h)(http.MethodGet, handoverPath, "")
			if took := time.Since(began); w.Code != c.code || took != c.want {
				t.Errorf("with a handover after %v: %d after %v: %s", c.beginsAfter, w.Code, took, w.Body)
			}
		})
	}
}

func TestALeavingInstanceAnswersReadersAndClosesTheirConnections(t *testing.T) {
	h := newSlowHandover()
	send := serverWith(t, h)
	for _, want := range []string{"", "close"} {
		w := send(http.MethodGet, viewsPath+"/totals/a", handoverToken)
		if got := w.Header().Get("Connection"); w.Code != http.StatusOK || got != want {
			t.Errorf("status %d with Connection: %q, want %q", w.Code, got, want)
		}
		h.begun.Store(true)
	}
}

func TestAHandoverWithoutACheckpointIsAnError(t *testing.T) {
	w := handoverServer(t, errors.New("no final checkpoint"))(http.MethodPost, handoverPath, handoverToken)
	if err := refusal(handoverPath, "", w.Body.Bytes()); w.Code != http.StatusServiceUnavailable ||
		!isReason(err, Undrained) {
		t.Errorf("%d: %v", w.Code, err)
	}
}
