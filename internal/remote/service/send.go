package service

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
)

// An existing API does not speak the protocol of this package. Send gives it the same connections,
// headers, timeouts and failures as a service, with a request that the caller has encoded.

// Request is an HTTP request of any form.
type Request struct {
	Method string
	// URL must name a server that may get the configured headers of the Client.
	URL *url.URL
	// Header is sent unless a configured header has the same name. Token, unless it is empty, is sent
	// as a bearer token in place of any other authorization.
	Header http.Header
	Token  string
	Body   []byte
	// Secrets are hidden in errors, as are the configured headers and Token.
	Secrets []string
	// Accepts reports whether a status is a success.
	Accepts func(status int) bool
	// MaxReplyBytes limits the body of a success. With 0, that body is discarded.
	MaxReplyBytes int64
}

// Response is a success.
type Response struct {
	Status int
	Body   []byte
}

// Send makes one attempt within the timeout, and follows no redirect. It counts nothing in the Stats.
// A reply that is too large is an Error with its Status.
func (c *Client) Send(ctx context.Context, q *Request) (Response, *Error) {
	ctx, cancel := context.WithTimeout(ctx, c.endpoint.Timeout)
	defer cancel()

	req, failure := c.encoded(q)
	if failure != nil {
		return Response{}, failure
	}
	resp, failure := req.send(ctx)
	if failure != nil {
		return Response{}, failure
	}
	defer resp.Body.Close()

	status := resp.StatusCode
	if status < http.StatusOK || !q.Accepts(status) {
		return Response{}, statusError(resp, req.secrets())
	}
	if q.MaxReplyBytes == 0 {
		_, _ = io.CopyN(io.Discard, resp.Body, maxIgnoredBytes)
		return Response{Status: status}, nil
	}

	body, err := io.ReadAll(io.LimitReader(resp.Body, q.MaxReplyBytes+1))
	if err != nil {
		return Response{}, req.broken(ctx, err)
	}
	if int64(len(body)) > q.MaxReplyBytes {
		cause := fmt.Errorf("the reply is larger than %d MiB; ask for less", q.MaxReplyBytes>>20)
		return Response{}, &Error{Kind: Failed, Status: status, Cause: cause}
	}
	return Response{Status: status, Body: body}, nil
}

// encoded adds the current headers to q.
func (c *Client) encoded(q *Request) (*request, *Error) {
	var user *url.Userinfo
	if c.target != nil {
		user = c.target.User
	}
	configured, err := c.endpoint.header(user)
	if err != nil {
		return nil, &Error{Kind: Misconfigured, Cause: err}
	}
	if q.Token != "" {
		configured.Set("Authorization", "Bearer "+q.Token)
	}

	header := http.Header{"User-Agent": {"weir"}}
	maps.Copy(header, q.Header)
	maps.Copy(header, configured)
	return &request{
		client: c, method: q.Method, target: q.URL, configured: configured, header: header, body: &q.Body,
		hidden: q.Secrets,
	}, nil
}
