package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"github.com/weirstream/weir/internal/remote/oauthtoken"
)

// defaultLifetime is that of a token without an expiry.
const defaultLifetime = 10 * time.Minute

// LoginError means that no access token could be had.
type LoginError struct {
	// Source names what was asked for a token.
	Source string
	// Rejected is true if asking again in the same way will not help.
	Rejected bool
	Cause    error
}

// Error implements error.
func (e *LoginError) Error() string { return fmt.Sprintf("%s: %v", e.Source, e.Cause) }

// Unwrap returns the cause.
func (e *LoginError) Unwrap() error { return e.Cause }

// Tokens authorizes requests with a cached access token.
type Tokens struct {
	source string
	fetch  func(context.Context) (*oauth2.Token, error)
	cache  *oauthtoken.Cache
}

// NewTokens returns tokens that come from fetch. source names their origin in errors.
func NewTokens(source string, fetch func(context.Context) (*oauth2.Token, error)) *Tokens {
	t := &Tokens{source: source, fetch: fetch, cache: oauthtoken.NewCache()}
	t.cache.Eager = true
	return t
}

// Authorize adds a token to r.
func (t *Tokens) Authorize(r *http.Request) error {
	token, err := t.cache.Get(r.Context(), t.renew, func(oauthtoken.Token) bool { return false })
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+token.Text)
	return nil
}

// Forget drops the token of a request that the service has rejected, unless it is replaced already.
func (t *Tokens) Forget(r *http.Request) {
	t.cache.Forget(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
}

// renew fetches a token, and checks it.
func (t *Tokens) renew(ctx context.Context) (*oauth2.Token, error) {
	token, err := t.fetch(ctx)
	// The transport's error for an invalid header could quote the token.
	if err == nil && (token.AccessToken == "" || strings.ContainsFunc(token.AccessToken, isNotPrintable)) {
		err = errNoToken
	}
	if err != nil {
		return nil, &LoginError{Source: t.source, Rejected: errors.As(err, new(RejectionError)), Cause: err}
	}
	if token.Expiry.IsZero() {
		token.Expiry = time.Now().Add(defaultLifetime)
	}
	return token, nil
}

func isNotPrintable(r rune) bool { return r <= ' ' || r > '~' }

// RejectionError is a failure of a login that only a change of the credentials can fix.
type RejectionError struct{ Cause error }

// Error implements error.
func (e RejectionError) Error() string { return e.Cause.Error() }

var errNoToken = errors.New("the response has no access token")

// SendLogin makes one request to a token endpoint. A status other than 200 is an error.
func (c *Client) SendLogin(r *http.Request) (*http.Response, error) {
	response, err := c.logins.RoundTrip(r)
	if err != nil || response.StatusCode == http.StatusOK {
		return response, err
	}

	var body struct {
		Code    string `json:"error"`
		Numbers []int  `json:"error_codes"`
	}
	text, _ := ReadDocument(response) // the status is enough
	_ = json.Unmarshal(text, &body)   // likewise
	message := (&StatusError{response.StatusCode, Code(body.Code)}).Error()
	if len(body.Numbers) > 0 {
		message += fmt.Sprintf(" AADSTS%d", body.Numbers[0])
	}
	err = errors.New(message)
	switch response.StatusCode {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		return nil, RejectionError{err}
	}
	return nil, err
}

// FetchToken makes one request whose response is a token in JSON.
func (c *Client) FetchToken(r *http.Request) (*oauth2.Token, error) {
	response, err := c.SendLogin(r)
	if err != nil {
		return nil, err
	}
	text, err := ReadDocument(response)
	if err != nil {
		return nil, err
	}

	// Azure's metadata services send the numbers as strings, and some send only expires_on.
	var body struct {
		Value     string      `json:"access_token"`
		ExpiresIn json.Number `json:"expires_in"`
		ExpiresOn json.Number `json:"expires_on"`
	}
	if json.Unmarshal(text, &body) != nil {
		return nil, errNoToken
	}
	token := &oauth2.Token{AccessToken: body.Value}
	if seconds, err := body.ExpiresIn.Int64(); err == nil {
		token.Expiry = time.Now().Add(time.Duration(seconds) * time.Second)
	} else if seconds, err := body.ExpiresOn.Int64(); err == nil {
		token.Expiry = time.Unix(seconds, 0)
	}
	return token, nil
}
