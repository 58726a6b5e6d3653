package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/retryafter"
	"github.com/weirstream/weir/internal/base/sleep"
)

const (
	// maxRetryAfter is the longest pause that a server can ask for.
	maxRetryAfter = 10 * time.Minute
	// maxThrottledTries is the number of times that one call sends a request that is answered with 429.
	maxThrottledTries = 6
	// firstThrottleDelay doubles with each try. It applies beside Retry-After, which may be absent.
	firstThrottleDelay = 50 * time.Millisecond
)

// server is one URL of the registry, with the pause that it has asked for.
type server struct {
	// api sends its requests through the server's RoundTrip, which passes them to next.
	api  *sr.Client
	next http.RoundTripper
	// pausedUntil is nil before the first Retry-After.
	pausedUntil atomic.Pointer[time.Time]
}

// RoundTrip implements http.RoundTripper. It notes the Retry-After of the statuses 429 and 503.
func (s *server) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := s.next.RoundTrip(r)
	if err == nil && (resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode == http.StatusServiceUnavailable) {
		s.pause(retryafter.Parse(resp.Header.Get("Retry-After"), time.Now(), maxRetryAfter))
	}
	return resp, err
}

// pause holds back the requests to the server for d. It never shortens a pause that is under way.
// The loop repeats if another goroutine has changed the pause meanwhile.
func (s *server) pause(d time.Duration) {
	until := time.Now().Add(d)
	for {
		old := s.pausedUntil.Load()
		if old != nil && old.After(until) || s.pausedUntil.CompareAndSwap(old, &until) {
			return
		}
	}
}

// awaitTurn waits for the end of the pause. It fails at once if that is after deadline.
func (s *server) awaitTurn(ctx context.Context, deadline time.Time) error {
	for {
		until := s.pausedUntil.Load()
		switch {
		case until == nil || time.Until(*until) <= 0:
			return nil
		case until.After(deadline):
			return fmt.Errorf("it has asked with Retry-After to get no request before %s", until.UTC().Format(time.RFC3339))
		}
		if err := sleep.For(ctx, time.Until(*until)); err != nil {
			return err
		}
	}
}

// do sends a request, and repeats it while the server answers 429. It sends nothing during a pause,
// and waits only for pauses that end within patience.
func (s *server) do(ctx context.Context, patience time.Duration, method, path string, body, into any) error {
	deadline := time.Now().Add(patience)
	delay := backoff.Delay{Min: firstThrottleDelay, Max: patience}
	for try := 1; ; try++ {
		if err := s.awaitTurn(ctx, deadline); err != nil {
			return err
		}
		err := s.api.Do(ctx, method, path, body, into)
		if statusOf(err) != http.StatusTooManyRequests || try == maxThrottledTries {
			return err
		}
		pause := delay.Next()
		if time.Until(deadline) < pause || sleep.For(ctx, pause) != nil {
			return err
		}
	}
}

// statusOf returns the HTTP status of a failed request, or 0 if there was no response.
func statusOf(err error) int {
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok {
		return answer.StatusCode
	}
	return 0
}
