// Package httpapi makes the requests of lookups and sinks to an existing HTTP API. Package service
// has the connections and classifies their failures.
//
// The pipeline is trusted, and the rows are not. Three rules follow from that:
//
//   - The pipeline alone names the servers: in the URL of the API, or in the list Hosts. No redirect is
//     followed.
//   - A value of a row is percent-encoded in a URL, and is JSON in a body. A value that would still
//     name another resource, such as "..", is an error.
//   - The headers, the credentials and the token of the pipeline go only to the server of its own URL,
//     and appear in no error.
package httpapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/internal/remote/oauthtoken"
	"github.com/weirstream/weir/internal/remote/service"
)

// API describes an API.
type API struct {
	// URL is nil in a trial run that lacks it.
	URL   *URL
	Hosts Hosts
	// Endpoint has the API's own server, without a path, and what only that server gets. Its URL is
	// empty if there is no such server.
	Endpoint service.Endpoint
	// OAuth may be nil.
	OAuth *oauthtoken.Client
	// Secrets are further texts that no error may show.
	Secrets []string

	Method, ContentType string
	// Columns has the column for each placeholder that is not named after its column.
	Columns map[string]string
	// Success has the statuses of a normal reply, and Ignored those that count as a success without a
	// body. Retry has further statuses that mean an outage.
	Success, Ignored, Retry Codes
}

// Column returns the name of the column that fills a placeholder.
func (a *API) Column(placeholder string) string {
	if column, isMapped := a.Columns[placeholder]; isMapped {
		return column
	}
	return placeholder
}

// Reach tests whether the API's own server accepts a connection, if there is such a server. It sends
// no request.
func (a *API) Reach(ctx context.Context) error {
	switch {
	case a.URL == nil:
		return ErrNoURL
	case a.Endpoint.URL == "":
		return nil
	}
	return a.Endpoint.Reach(ctx)
}

// ErrNoURL is the failure of an API without a URL.
var ErrNoURL = &service.Error{
	Kind: service.Misconfigured, Cause: errors.New("the URL of the API is missing; set its environment variable"),
}

// Request is one request.
type Request struct {
	Method string
	// URL is a result of URL.Fill or Hosts.Check.
	URL *url.URL
	// Header may be nil. The API's own headers replace those with the same names.
	Header http.Header
	Body   []byte
	// Secrets are texts of the row that no error may show.
	Secrets []string
	// MaxReplyBytes limits the reply. With 0, it is discarded.
	MaxReplyBytes int64
}

// Client calls one API. It is safe for concurrent use.
type Client struct {
	api *API
	// own reaches the server ownOrigin, with the secrets of the API. others reaches the other Hosts.
	own, others *service.Client
	ownOrigin   origin
	secrets     []string
	// rejected is the Serial of the last token that the API has answered with 401.
	rejected atomic.Int64
}

// NewClient returns a client that keeps up to conns idle connections to each server. It does no I/O.
func NewClient(a *API, conns int) *Client {
	bare := service.Endpoint{Timeout: a.Endpoint.Timeout, TLS: a.Endpoint.TLS, Network: a.Endpoint.Network}
	bare.TLS.ServerName = ""
	c := &Client{
		api: a, secrets: a.Secrets,
		own: service.NewClient(a.Endpoint, conns, nil), others: service.NewClient(bare, conns, nil),
	}
	if own, err := service.ParseURL(a.Endpoint.URL); err == nil {
		c.ownOrigin = originOf(own)
	}
	if a.URL != nil {
		c.secrets = slices.Concat(c.secrets, a.URL.secrets())
	}
	return c
}

// Close closes the idle connections. The client stays usable.
func (c *Client) Close() {
	c.own.Close()
	c.others.Close()
}

// Do makes one attempt. It returns the body of a success, which is nil for an ignored status. The Kind
// of a failure is service.Failed only if the API has answered, and the request may be the cause.
func (c *Client) Do(ctx context.Context, r *Request) ([]byte, *service.Error) {
	q := &service.Request{
		Method: r.Method, URL: r.URL, Body: r.Body, MaxReplyBytes: r.MaxReplyBytes,
		Header: http.Header{"Accept": {"application/json, */*"}}, Secrets: slices.Concat(c.secrets, r.Secrets),
		Accepts: func(status int) bool { return c.api.Success[status] || c.api.Ignored[status] },
	}
	if r.Body != nil {
		q.Header.Set("Content-Type", c.api.ContentType)
	}
	maps.Copy(q.Header, r.Header)

	response, failure := c.send(ctx, q)
	switch {
	case failure == nil && c.api.Ignored[response.Status]:
		return nil, nil
	case failure == nil:
		return response.Body, nil
	case failure.Kind == service.Failed && (failure.Status == 0 || c.api.Retry[failure.Status]):
		failure.Kind = service.NotNow
	}
	return nil, failure
}

// send passes q to the client of its server. After the status 401, the next request gets a new token.
func (c *Client) send(ctx context.Context, q *service.Request) (service.Response, *service.Error) {
	if originOf(q.URL) != c.ownOrigin {
		return c.others.Send(ctx, q)
	}
	if c.api.OAuth == nil {
		return c.own.Send(ctx, q)
	}

	token, err := c.api.OAuth.Get(ctx, func(t oauthtoken.Token) bool { return int64(t.Serial) == c.rejected.Load() })
	if err != nil {
		return service.Response{}, &service.Error{Kind: service.NotNow, Cause: fmt.Errorf("cannot log in: %w", err)}
	}
	q.Token = token.Text
	response, failure := c.own.Send(ctx, q)
	if failure != nil && failure.Status == http.StatusUnauthorized {
		c.rejected.Store(int64(token.Serial))
	}
	return response, failure
}

// SecretsOf returns the texts of a body's template, for API.Secrets.
func SecretsOf(body Template) []string { return body.literals }

// SecretsOfURL returns the path and the query of a row's URL, for Request.Secrets. u may be nil.
func SecretsOfURL(u *url.URL) []string {
	if u == nil {
		return nil
	}
	query, _ := url.QueryUnescape(u.RawQuery) // an invalid query has no other spelling
	return []string{u.RequestURI(), u.Path, query}
}
