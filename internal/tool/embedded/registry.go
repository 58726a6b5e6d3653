package embedded

import (
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// Registry is a running schema registry with Confluent's REST API. It keeps its schemas in memory.
// Its default compatibility level is BACKWARD.
type Registry struct {
	url     string
	schemas *srfake.Registry
	server  *http.Server
	stopped chan struct{}
	down    atomic.Bool
}

// StartRegistry runs an empty registry on a free loopback port.
func StartRegistry() (*Registry, error) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, fmt.Errorf("starting the embedded schema registry: %w", err)
	}
	r := &Registry{url: "http://" + listener.Addr().String(), schemas: srfake.NewRegistry(), stopped: make(chan struct{})}
	r.server = &http.Server{Handler: r.unlessDown(checkCompatibility(r.schemas)), ReadHeaderTimeout: time.Minute}
	go func() {
		defer close(r.stopped)
		_ = r.server.Serve(listener) // it ends with Close
	}()
	return r, nil
}

// URL returns the base URL.
func (r *Registry) URL() string { return r.url }

// SetAvailable with false makes the registry drop each connection without a response, until it is
// called with true. The registry keeps its port and its schemas.
func (r *Registry) SetAvailable(available bool) { r.down.Store(!available) }

func (r *Registry) unlessDown(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if r.down.Load() {
			panic(http.ErrAbortHandler)
		}
		next.ServeHTTP(w, req)
	})
}

// Clear deletes all schemas and settings.
func (r *Registry) Clear() { r.schemas.Reset() }

// Close stops the registry. All data is gone.
func (r *Registry) Close() {
	_ = r.server.Close() // only a second call fails
	<-r.stopped
}
