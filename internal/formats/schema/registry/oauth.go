package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/weirstream/weir/internal/remote/oauthtoken"
	"github.com/weirstream/weir/internal/remote/secret"
)

// OAuth configures OAuth 2's client credentials grant.
type OAuth struct {
	// TokenURL is empty without OAuth.
	TokenURL, ClientID, ClientSecret string
	// ClientSecretFile, if set, overrides ClientSecret each time a token is fetched.
	ClientSecretFile *secret.Text
	Scopes           []string
}

// renewalShare makes a token due for renewal when a fifth of its lifetime is left.
const renewalShare = 5

// tokenSource caches the access token of a client. Any goroutine may use it.
type tokenSource struct {
	OAuth
	client *http.Client
	// fetching is a lock that is held while a token is fetched. A context can end the wait for it.
	fetching chan struct{}
	current  atomic.Pointer[accessToken]
}

// accessToken is a bearer token. renewal is the time from which a new one is fetched, and expiry is
// the end of its validity. Both are zero if the lifetime is unknown. The token is then used until
// the registry refuses it.
type accessToken struct {
	text            string
	renewal, expiry time.Time
}

// newTokenSource returns nil without a TokenURL.
func newTokenSource(o OAuth, client *http.Client) *tokenSource {
	if o.TokenURL == "" {
		return nil
	}
	return &tokenSource{OAuth: o, client: client, fetching: make(chan struct{}, 1)}
}

// get returns the cached token until its renewal time, and a new token after that. If the token
// endpoint fails, the cached token serves until it expires.
func (s *tokenSource) get(ctx context.Context) (string, error) {
	select {
	case s.fetching <- struct{}{}:
		defer func() { <-s.fetching }()
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
	old := s.current.Load()
	if old != nil && (old.renewal.IsZero() || time.Now().Before(old.renewal)) {
		return old.text, nil
	}
	token, err := s.fetch(ctx)
	switch {
	case err == nil:
		s.current.Store(token)
		return token.text, nil
	case old != nil && time.Now().Before(old.expiry):
		return old.text, nil
	}
	return "", &tokenError{s.TokenURL, err}
}

func (s *tokenSource) fetch(ctx context.Context) (*accessToken, error) {
	got, err := oauthtoken.Fetch(ctx, s.client, &clientcredentials.Config{
		TokenURL: s.TokenURL, ClientID: s.ClientID, ClientSecret: s.ClientSecretFile.Or(s.ClientSecret), Scopes: s.Scopes,
	})
	if err != nil {
		return nil, err
	}
	token := &accessToken{text: got.AccessToken, expiry: got.Expiry}
	if !got.Expiry.IsZero() {
		token.renewal = got.Expiry.Add(-time.Until(got.Expiry) / renewalShare)
	}
	return token, nil
}

// forget drops the cached token if the refused request carried it. A newer token, which another
// request has fetched meanwhile, stays.
func (s *tokenSource) forget(refused *http.Request) {
	if t := s.current.Load(); t != nil && strings.TrimPrefix(refused.Header.Get("Authorization"), "Bearer ") == t.text {
		s.current.CompareAndSwap(t, nil)
	}
}

// renewingTransport makes the request after a status 401 fetch a new token.
type renewingTransport struct {
	next   http.RoundTripper
	tokens *tokenSource
}

// RoundTrip implements http.RoundTripper.
func (t renewingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(r)
	if err == nil && resp.StatusCode == http.StatusUnauthorized {
		t.tokens.forget(r)
	}
	return resp, err
}

// tokenError is the failure to get a token.
type tokenError struct {
	url   string
	cause error
}

// oauthCode matches an error code of RFC 6749, such as invalid_client.
var oauthCode = regexp.MustCompile(`^[a-z_]{1,40}$`)

// Error implements error. It never quotes the endpoint's page, which may repeat the secret.
func (e *tokenError) Error() string {
	reason := transportCause(e.cause).Error()
	if answer, ok := errors.AsType[*oauth2.RetrieveError](e.cause); ok {
		reason = strings.TrimSpace(fmt.Sprintf("HTTP %d %s",
			answer.Response.StatusCode, oauthCode.FindString(answer.ErrorCode)))
	}
	return fmt.Sprintf("no access token from %s: %s; check schema_registry.oauth", e.url, reason)
}
