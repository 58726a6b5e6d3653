// Package viewclient reads the views of a running job over HTTP. Package weir exports View, and
// weir sql uses Client. sdk/protocol/views.openapi.yaml describes the routes.
//
// Every reply shows the view at one committed checkpoint, and names that checkpoint with its epoch.
// The epoch changes when the job starts with a new ledger and numbers its checkpoints again, so
// checkpoint numbers can be compared only within one epoch. A refusal is a response with an error;
// see Error.
package viewclient

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewhttp"
)

const (
	// maxBytes limits the JSON of a reply, and of an Update.
	maxBytes = 256 << 20
	// maxErrorBytes limits the body of a refusal.
	maxErrorBytes = 64 << 10
	// maxSilence is how long an instance may be silent, beyond the wait that a request asks for.
	maxSilence = 45 * time.Second
)

// Options tell how to reach a job. The zero value is the instance on this host.
type Options struct {
	// URL is the instance's http.listen as a URL, or several of them with commas in between. The
	// default is http://127.0.0.1:8470.
	URL string
	// Token is the instance's http.read_token or http.token.
	Token string
	// HTTPClient replaces http.DefaultClient, for example to trust a private certificate authority.
	// It should have no Timeout, which would interrupt Follow. If a host name has several IP
	// addresses, this package tries the next one as soon as one is slow to connect. A client that has
	// its own Transport dials in its own way instead, so it needs a URL for each instance to fail
	// over.
	HTTPClient *http.Client
	// Logger gets a warning when Follow loses its connection. The default is slog.Default.
	Logger *slog.Logger
}

// Error is a request that the instance has refused. A request with Status 503 can be repeated.
type Error struct {
	Status int `json:"-"`
	// Reason is a stable word, such as unknown_view, loading or timeout. It is empty if the response
	// is not from Weir.
	Reason  string `json:"reason"`
	Message string `json:"error"`
}

// Error implements error.
func (e *Error) Error() string { return e.Message }

// Client sends requests to the routes of a job's views.
type Client struct {
	// bases has the URL of the routes on each instance. preferred is the index in bases of the
	// instance that a request tries first.
	bases     []string
	preferred atomic.Int64
	// silentUntil has, for each of bases, the time until which leaveBehind avoids that instance,
	// because a connection to it was slow to fail. The entry is nil if that has never happened.
	silentUntil []atomic.Pointer[time.Time]
	token       string
	http        http.Client
}

// NewClient returns a client that follows no redirects, which could lead the token to another server.
func NewClient(o Options) *Client {
	c := &Client{token: o.Token, http: *cmp.Or(o.HTTPClient, http.DefaultClient)}
	for address := range strings.SplitSeq(cmp.Or(o.URL, "http://127.0.0.1:8470"), ",") {
		c.bases = append(c.bases, strings.TrimSuffix(strings.TrimSpace(address), "/")+"/api/v1/views")
	}
	c.silentUntil = make([]atomic.Pointer[time.Time], len(c.bases))
	if c.http.Transport == nil {
		c.http.Transport = sharedTransport()
	}
	c.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return c
}

// Description has the names and the columns of a view.
type Description struct {
	Name    string
	Aliases []string
	Columns []Column
	// Open is true if rows may have other columns too.
	Open bool
}

// Column is a column of a view. Type is in SQL, or empty if the job does not know it.
type Column struct {
	Name, Type string
}

// Describe lists the views of the job. Unlike a read, it does not make the instance load a view's
// rows.
func (c *Client) Describe(ctx context.Context) ([]Description, error) {
	var reply struct{ Views []Description }
	err := c.call(ctx, request{}, &reply)
	return reply.Views, err
}

// request is a GET, or a POST if it has a body.
type request struct {
	// instance is an index of Client.bases.
	instance int64
	view     string
	query    url.Values
	body     []byte
	// wait is how long the caller lets the instance wait for a checkpoint or an offset. It is 0 for
	// the instance's default. query carries it as the parameter timeout.
	wait time.Duration
}

// call sends r, to several instances if necessary, and decodes the JSON of the response into reply.
func (c *Client) call(ctx context.Context, r request, reply any) error {
	return c.failOver(ctx, r, func(r request) error { return c.callOnce(ctx, r, reply) })
}

// callOnce is call for the one instance that r names. If a reply with rows says that the instance
// is behind, the reply is still used, but later requests prefer another instance.
func (c *Client) callOnce(ctx context.Context, r request, reply any) error {
	ctx, cancel := context.WithTimeout(ctx, r.wait+maxSilence)
	defer cancel()
	body, err := c.open(ctx, r, "application/json")
	if err != nil {
		return err
	}
	defer body.Close()

	text, err := io.ReadAll(io.LimitReader(body, maxBytes))
	if err != nil {
		return connectionError{err}
	}
	if err := json.Unmarshal(text, reply); err != nil {
		return fmt.Errorf("the job's reply cannot be read: %w", err)
	}
	if rows, ok := reply.(*rowsReply); ok && rows.Behind {
		c.leaveBehind(r.instance)
	}
	return nil
}

// connectionError is a connection that could not be made, or has ended too early.
type connectionError struct{ cause error }

func (e connectionError) Error() string { return "no connection to the job: " + e.cause.Error() }
func (e connectionError) Unwrap() error { return e.cause }

// open returns the body of a successful response with the given media type.
func (c *Client) open(ctx context.Context, r request, mediaType string) (io.ReadCloser, error) {
	req, err := c.prepare(withConnectLimit(ctx), r)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", mediaType)
	// Tell the server that this client repeats a failed request on another instance.
	req.Header.Set(viewhttp.FailoverHeader, "1")
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, connectionError{err}
	}
	if resp.StatusCode == http.StatusOK && strings.HasPrefix(resp.Header.Get("Content-Type"), mediaType) {
		return resp.Body, nil
	}

	defer resp.Body.Close()
	refusal := &Error{Status: resp.StatusCode}
	if json.NewDecoder(io.LimitReader(resp.Body, maxErrorBytes)).Decode(refusal) != nil || refusal.Message == "" {
		refusal.Message = fmt.Sprintf("unexpected response %s from %s; is this the http.listen of a job that serves views?",
			resp.Status, req.URL.Host)
	}
	return nil, refusal
}

// prepare builds the HTTP request for r. Without a query, it asks for the list of all views.
func (c *Client) prepare(ctx context.Context, r request) (*http.Request, error) {
	method, target := http.MethodGet, c.bases[r.instance]
	if r.body != nil {
		method = http.MethodPost
	}
	if r.query != nil {
		target += "/" + url.PathEscape(r.view) + "?" + r.query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(r.body))
	if err != nil || req.URL.Scheme != "http" && req.URL.Scheme != "https" {
		return nil, errors.New("the URL of the job is invalid, expected one such as http://127.0.0.1:8470")
	}

	if r.body != nil {
		req.Header.Set("Content-Type", "application/json")
		req.Header["Idempotency-Key"] = nil // lets net/http repeat the read if an idle connection was closed
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	return req, nil
}
