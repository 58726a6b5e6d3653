package admin

import (
	"crypto/tls"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/base/loopback"
	"github.com/weirstream/weir/internal/base/tcp"
)

// Endpoint is the HTTP server of an instance as a client addresses it.
type Endpoint struct {
	// Address is host:port, or an http or https URL.
	Address string
	// Token is sent as a bearer token unless it is empty.
	Token string
	// TLS verifies the server. If it is not nil, an Address without a scheme means https.
	TLS *tls.Config
	// Network is nil except in Weir's own tests.
	Network tcp.Network
}

// URL returns the address to pass to Fetch and the other client functions.
func (e Endpoint) URL() string {
	switch {
	case strings.Contains(e.Address, "://"):
		return e.Address
	case e.TLS != nil:
		return "https://" + reachable(e.Address)
	}
	return "http://" + reachable(e.Address)
}

// ExposesToken reports whether the token would cross the network without TLS.
func (e Endpoint) ExposesToken() bool {
	u, err := url.Parse(e.URL())
	return err == nil && e.Token != "" && u.Scheme != "https" && !loopback.Is(u.Host)
}

// Loopback reports whether the endpoint is on the client's host.
func (e Endpoint) Loopback() bool {
	u, err := url.Parse(e.URL())
	return err == nil && loopback.Is(u.Host)
}

// Client returns a client for the endpoint. timeout bounds each request. The client keeps no idle
// connections. It follows no redirects, which could lead the token to another server.
func (e Endpoint) Client(timeout time.Duration) *http.Client {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: e.TLS, DisableKeepAlives: true}
	if e.Network != nil {
		transport.DialContext = e.Network.Dial
	}
	return &http.Client{
		Timeout: timeout, Transport: bearer{e.Token, transport},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// bearer adds a token to each request.
type bearer struct {
	token string
	next  http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (b bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	if b.token != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+b.token)
	}
	return b.next.RoundTrip(r)
}
