package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/excerpt"
)

// maxKeptBytes is the size of the largest buffer that is kept for another call.
const maxKeptBytes = 4 << 20

var requestBodies = sync.Pool{New: func() any { return new([]byte) }}

// request is an encoded call in flight to the service.
type request struct {
	client *Client
	method string
	target *url.URL
	// hidden has the secrets of the request besides those of the Endpoint.
	hidden []string
	// configured has the headers of the Endpoint, and header has all that are sent.
	configured, header http.Header
	body               *[]byte
	// readers counts the transmissions that may still read body. net/http writes in a goroutine of its
	// own, which can outlast RoundTrip if the service answers early or the call times out.
	readers atomic.Int32
}

// progress tells how far one transmission came. The goroutines of net/http set it.
type progress struct {
	// connected is true once there is a connection, and reused if that has carried an earlier call.
	// written is true once the whole request is sent, and answered after the first byte of a
	// response.
	connected, reused, written, answered atomic.Bool
}

// newRequest encodes a call into a pooled buffer, and reads the current headers. A configured
// header may replace User-Agent. The caller must release the request.
func (c *Client) newRequest(call *Call, traceparent []byte, enc *encoding) (*request, *Error) {
	if c.invalid != nil {
		return nil, &Error{Kind: Misconfigured, Cause: fmt.Errorf("url %w", c.invalid)}
	}
	configured, err := c.endpoint.header(c.target.User)
	if err != nil {
		return nil, &Error{Kind: Misconfigured, Cause: err}
	}
	header := http.Header{"Content-Type": {enc.contentType}, "User-Agent": {"weir"}}
	for name, values := range configured {
		header[name] = values
	}
	if traceparent != nil {
		header.Set("Traceparent", string(traceparent))
	}
	body := requestBodies.Get().(*[]byte)
	*body = enc.encode((*body)[:0], call)
	return &request{
		client: c, method: http.MethodPost, target: c.target, configured: configured, header: header, body: body,
	}, nil
}

// release returns the body to the pool, unless net/http may still read it or it is too large to
// keep.
func (r *request) release() {
	if r.readers.Load() == 0 && cap(*r.body) <= maxKeptBytes {
		requestBodies.Put(r.body)
	}
}

// send returns the response, whose body the caller must close.
//
// A reused connection that breaks before the first byte of a response has two possible causes: the
// service closed it as idle, or the call crashed the handler. A second transmission on a new
// connection tells them apart.
//
// If the first request was sent in full and no new connection can be made, the call may have
// crashed the whole service. The error is then of the kind Failed, which blames the events. As
// NotNow, an event that crashes the service would be retried forever, and never reach on_error.
func (r *request) send(ctx context.Context) (*http.Response, *Error) {
	resp, first, err := r.transmit(ctx)
	if err == nil {
		return resp, nil
	}
	// Only a reused connection without any response can have been closed as idle.
	if !first.reused.Load() || first.answered.Load() || ctx.Err() != nil {
		return nil, r.classify(ctx, first, err)
	}
	r.client.transport.CloseIdleConnections()
	resp, second, again := r.transmit(ctx)
	switch {
	case again == nil:
		return resp, nil
	case first.written.Load() && !second.connected.Load():
		return nil, r.broken(ctx, err)
	}
	return nil, r.classify(ctx, second, again)
}

// transmit sends the request once, and returns how far it came.
func (r *request) transmit(ctx context.Context) (*http.Response, *progress, error) {
	p := new(progress)
	r.readers.Add(1)
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) {
			p.connected.Store(true)
			p.reused.Store(info.Reused)
		},
		WroteRequest: func(info httptrace.WroteRequestInfo) {
			p.written.Store(info.Err == nil)
			r.readers.Add(-1)
		},
		GotFirstResponseByte: func() { p.answered.Store(true) },
	})
	req := http.Request{Method: r.method, URL: r.target, Host: r.header.Get("Host"), Header: r.header}
	if len(*r.body) > 0 { // without GetBody, net/http never writes a body a second time
		req.Body, req.ContentLength = io.NopCloser(bytes.NewReader(*r.body)), int64(len(*r.body))
	}
	resp, err := r.client.transport.RoundTrip(req.WithContext(ctx))
	return resp, p, err
}

// classify returns the failure for a transmission that got no response.
func (r *request) classify(ctx context.Context, p *progress, err error) *Error {
	var unusableFile *Error
	switch {
	// The dialer returns an *Error of its own if it cannot use a configured TLS file; see dial.go.
	case errors.As(err, &unusableFile):
		return unusableFile
	case refusedTLS(err):
		return r.failure(Misconfigured, "TLS failed; check url and tls", err)
	case p.connected.Load():
		return r.broken(ctx, err)
	case ctx.Err() != nil:
		return &Error{Kind: NotNow, Cause: fmt.Errorf("cannot connect within %s", duration.Format(r.client.endpoint.Timeout))}
	}
	return r.failure(NotNow, "cannot connect", err)
}

// broken returns the failure for a call that had a connection and got no complete reply.
func (r *request) broken(ctx context.Context, err error) *Error {
	switch {
	case errors.Is(err, errReplyTooLarge):
		return &Error{Kind: Failed, Cause: err}
	case ctx.Err() != nil:
		return &Error{
			Kind: Failed, TimedOut: true,
			Cause: fmt.Errorf("no complete reply within the timeout of %s", duration.Format(r.client.endpoint.Timeout)),
		}
	}
	return r.failure(Failed, "the connection broke during the call", err)
}

// failure returns an Error with an excerpt of err from which the secrets are removed. It does not
// wrap err, whose text may quote what the service has sent.
func (r *request) failure(kind Kind, what string, err error) *Error {
	return &Error{Kind: kind, Cause: fmt.Errorf("%s: %s", what, excerpt.Of(err.Error(), r.secrets()))}
}

// secrets returns the texts of the request that no error may show: the credentials and the query of
// the URL, and the values of the configured headers. Host only names the server, and so is no
// secret.
func (r *request) secrets() []string {
	secrets := slices.Clone(r.hidden)
	if target := r.client.target; target != nil {
		password, _ := target.User.Password()
		query, _ := url.QueryUnescape(target.RawQuery)
		secrets = append(secrets, target.User.Username(), password, target.RawQuery, query)
	}
	for name, values := range r.configured {
		if name != "Host" {
			secrets = append(secrets, values...)
		}
	}
	return secrets
}
