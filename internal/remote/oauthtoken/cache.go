package oauthtoken

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/oauth2"
)

// renewalShare makes a token due for renewal when a fifth of its lifetime is left. A SASL session
// lasts as long as its token, and sarama re-authenticates only near the end of the session. It must
// then get a new token, and not the one that is about to expire.
const renewalShare = 5

// Token is an access token in a Cache.
type Token struct {
	Text string
	// Expiry is zero if the lifetime is unknown.
	Expiry time.Time
	// Serial counts the successful fetches. It tells two tokens apart that have the same text.
	Serial int
	// Asked is when the last fetch ended, and NotRenewed is its error, if it failed.
	Asked      time.Time
	NotRenewed error
}

// Cache holds the token of one identity. Any goroutine may use it.
type Cache struct {
	// Eager is for a token that goes with each request. It is due after half of the time that it has
	// left at a fetch, even a failed one, and nobody waits for a fetch while it is valid.
	Eager bool

	// fetching is a lock that is held during a fetch. A context can end the wait for it.
	fetching chan struct{}
	last     atomic.Pointer[outcome]
}

// outcome is the state after a fetch. It is never changed.
type outcome struct {
	Token
	// renewal is when the token becomes due. No fetch begins before retry.
	renewal, retry time.Time
}

// NewCache returns an empty Cache.
func NewCache() *Cache {
	c := &Cache{fetching: make(chan struct{}, 1)}
	c.last.Store(new(outcome))
	return c
}

// Get returns the cached token. It calls fetch if that token is due, or if stale is true of it.
// Concurrent callers share one fetch and its error. If the fetch fails, the cached token serves until
// it expires.
func (c *Cache) Get(
	ctx context.Context, fetch func(context.Context) (*oauth2.Token, error), stale func(Token) bool,
) (Token, error) {
	seen := c.last.Load()
	if !seen.isDue() && !stale(seen.Token) {
		return seen.Token, nil
	}
	if time.Now().Before(seen.retry) || c.Eager && len(c.fetching) > 0 && time.Now().Before(seen.Expiry) {
		return seen.result()
	}

	select {
	case c.fetching <- struct{}{}:
		defer func() { <-c.fetching }()
	case <-ctx.Done():
		return Token{}, context.Cause(ctx)
	}
	if newer := c.last.Load(); newer != seen && !newer.Asked.IsZero() {
		return newer.result()
	}

	token, err := fetch(ctx)
	next := seen.after(token, err)
	if c.Eager {
		next.renewal = next.Asked.Add(next.Expiry.Sub(next.Asked) / 2)
	}
	// The end of this caller's context is no answer for the other callers.
	if err == nil || ctx.Err() == nil {
		c.last.Store(next)
	}
	return next.result()
}

// Forget drops a token that a service has rejected, unless it is replaced already.
func (c *Cache) Forget(text string) {
	if last := c.last.Load(); last.Text == text {
		c.last.CompareAndSwap(last, &outcome{Token: Token{Serial: last.Serial}})
	}
}

func (o *outcome) isDue() bool {
	return o.Text == "" || !o.Expiry.IsZero() && !time.Now().Before(o.renewal)
}

// after returns the state that follows o after a fetch.
func (o *outcome) after(token *oauth2.Token, err error) *outcome {
	next := *o
	next.Asked, next.NotRenewed = time.Now(), err
	if failure, ok := errors.AsType[*Error](err); ok {
		next.retry = next.Asked.Add(failure.retryAfter)
	}
	if err == nil {
		next.Text, next.Expiry, next.Serial = token.AccessToken, token.Expiry, o.Serial+1
		next.renewal = token.Expiry.Add(-time.Until(token.Expiry) / renewalShare)
	}
	return &next
}

// result returns the token, unless it has expired and the fetch of the next one has failed.
func (o *outcome) result() (Token, error) {
	if o.NotRenewed != nil && !time.Now().Before(o.Expiry) {
		return Token{}, o.NotRenewed
	}
	return o.Token, nil
}

// Pool gives the clients with the same identity the same Cache. Any goroutine may use it, and its
// zero value is ready.
type Pool struct {
	mu struct {
		sync.Mutex
		caches map[string]*Cache
	}
}

// cache returns the Cache of an identity. A nil Pool returns a new one.
func (p *Pool) cache(identity string) *Cache {
	if p == nil {
		return NewCache()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.caches == nil {
		p.mu.caches = map[string]*Cache{}
	}
	if p.mu.caches[identity] == nil {
		p.mu.caches[identity] = NewCache()
	}
	return p.mu.caches[identity]
}
