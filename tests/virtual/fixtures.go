package virtual

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/weirstream/weir/internal/base/tcp"
)

// networks has the Network of each test that is running in virtual time.
var networks sync.Map

// NetworkOf returns the network of a test, or nil if the test runs on the wall clock.
func NetworkOf(t testing.TB) tcp.Network {
	found, _ := networks.Load(t)
	network, _ := found.(tcp.Network)
	return network
}

// Serve is httptest.NewServer on the network of a test. The end of the test closes the server.
func Serve(t testing.TB, handler http.Handler) *httptest.Server {
	t.Helper()
	listener, err := tcp.OrSystem(NetworkOf(t)).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return server
}
