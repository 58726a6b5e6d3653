package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"time"
)

// page serves the instance's web page and API at one address for the whole demo. The instance takes
// a new port at each start, because another process could take a fixed one between two starts.
type page struct {
	url    string
	server *http.Server
	served chan error
}

// servePage starts a reverse proxy to the instance. For each request, it calls the function address
// to get the instance's current host and port.
func servePage(ctx context.Context, address func() string) (*page, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for the demo's web page: %w", err)
	}
	p := &page{url: "http://" + l.Addr().String() + "/", served: make(chan error, 1)}
	p.server = &http.Server{ReadHeaderTimeout: 5 * time.Second, Handler: &httputil.ReverseProxy{
		// Keep the client's Host header. To prevent DNS rebinding, the instance serves its sensitive
		// routes only if that header names a loopback host. Replacing it would defeat the check.
		Rewrite:      func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", address() },
		Transport:    &http.Transport{DisableKeepAlives: true},
		ErrorHandler: restarting,
	}}
	go func() { p.served <- p.server.Serve(l) }()
	return p, nil
}

// restarting answers a request that could not be forwarded, and has the browser try again in a
// second.
func restarting(w http.ResponseWriter, _ *http.Request, _ error) {
	w.Header().Set("Refresh", "1")
	http.Error(w, "the demo has killed the instance, and it is starting again", http.StatusServiceUnavailable)
}

func (p *page) close() error {
	err := p.server.Close()
	if served := <-p.served; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}
