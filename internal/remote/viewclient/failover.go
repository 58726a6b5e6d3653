package viewclient

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
)

const (
	// defaultWait is the server's default timeout for a read. It limits the retries of a request
	// that sets no timeout.
	defaultWait = 10 * time.Second
	// connectLimit ends the wait for an address that is silent, such as that of a deleted pod.
	connectLimit = 2 * time.Second
	// A round tries each URL once. quickRounds limits the number of rounds while no instance has
	// responded with 503. A repeat can help even then, because one URL can lead to several instances.
	quickRounds = 5
	// The pause between two rounds doubles from minRoundPause to maxRoundPause.
	minRoundPause, maxRoundPause = 10 * time.Millisecond, 500 * time.Millisecond
	// An instance counts as silent for silentTime if a connection took slowFailure to fail.
	slowFailure, silentTime = 500 * time.Millisecond, 30 * time.Second
)

// failOver calls send with each URL in turn, until a call succeeds or fails in a way that another
// instance cannot fix. It makes up to quickRounds rounds over all URLs. Once an instance has
// responded with 503, as one does while it loads the view, the rounds go on until the wait of r is
// used up. When the rounds end, failOver returns the last 503 in preference to other errors.
func (c *Client) failOver(ctx context.Context, r request, send func(request) error) (err error) {
	deadline, pause := time.Now().Add(cmp.Or(r.wait, defaultWait)), minRoundPause
	r.instance = c.preferred.Load()
	var unavailable error
	for round := 1; ; round++ {
		for range c.bases {
			began := time.Now()
			err = send(r)
			refusal := refusalOf(err)
			// During a rolling restart that adds a view, only some instances know it. So the reason
			// unknown_view is also worth a try on the next instance.
			if !isTemporary(err) && refusal.Reason != "unknown_view" {
				return err
			}

			// The instance sent no refusal, and the connection was slow to fail.
			if refusal.Status == 0 && time.Since(began) >= slowFailure {
				c.silentUntil[r.instance].Store(new(time.Now().Add(silentTime)))
			}
			r.instance = c.leave(r.instance)
			// The reason timeout means that the instance has already waited as long as the request
			// allows.
			if ctx.Err() != nil || refusal.Reason == "timeout" {
				return err
			}
			if refusal.Status == http.StatusServiceUnavailable {
				unavailable = err
			}
			r.waitUntil(deadline)
		}

		left := time.Until(deadline) - pause
		if left <= 0 || unavailable == nil && round == quickRounds {
			return cmp.Or(unavailable, err)
		}
		if err := sleep.For(ctx, pause); err != nil {
			return err
		}
		pause = min(2*pause, maxRoundPause)
		r.waitUntil(deadline)
	}
}

// leave makes requests begin with the instance after the given one, and returns its index.
func (c *Client) leave(instance int64) int64 {
	next := (instance + 1) % int64(len(c.bases))
	c.preferred.Store(next)
	return next
}

// leaveBehind is for an instance whose checkpoint may be older than that of others. It makes
// requests begin with the next instance that does not count as silent, because a silent one would
// delay a read. If all others are silent, requests stay with the given instance.
func (c *Client) leaveBehind(instance int64) {
	count := int64(len(c.bases))
	for step := range count {
		next := (instance + step + 1) % count
		until := c.silentUntil[next].Load()
		if next == instance || until == nil || time.Until(*until) <= 0 {
			c.preferred.Store(next)
			return
		}
	}
}

// waitUntil sets the timeout in the query to the time that is left until deadline, so that a
// repeated request does not start the wait again. It does nothing if the caller set no timeout.
func (r request) waitUntil(deadline time.Time) {
	if r.wait > 0 {
		r.query.Set("timeout", max(time.Until(deadline), 0).String())
	}
}

// withConnectLimit returns a context that ends if its request gets no connection in time. net/http goes on
// dialing, so a later request can use a slow connection. The caller must cancel parent.
func withConnectLimit(parent context.Context) context.Context {
	ctx, cancel := context.WithCancelCause(parent)
	limit := time.AfterFunc(connectLimit, func() { cancel(errors.New("the connection attempt has timed out")) })
	// The timer runs only from GetConn to GotConn. A custom transport may call neither, and a timer
	// that was already running would then cancel a healthy request.
	limit.Stop()
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { limit.Reset(connectLimit) },
		GotConn: func(httptrace.GotConnInfo) { limit.Stop() },
	})
}

// refusalOf returns the Error that err wraps, or the zero Error if it wraps none.
func refusalOf(err error) Error {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return *refusal
	}
	return Error{}
}
