package postgrestest

import (
	"context"
	"io"
	"net"
	"net/url"
	"sync"
	"testing"
	"time"
)

// maxDelayed is the number of reads that a connection of Delayed holds at most.
const maxDelayed = 1024

// Delayed takes the URL of any database on loopback, and returns that of a proxy which adds delay to
// each response. It does not limit the bandwidth. The proxy ends with the test.
func Delayed(t testing.TB, address string, delay time.Duration) string {
	t.Helper()
	target, err := url.Parse(address)
	check(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)

	var running sync.WaitGroup
	running.Go(func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			running.Go(func() { relayLate(t.Context(), client, target.Host, delay) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	proxied := *target
	proxied.Host = listener.Addr().String()
	return proxied.String()
}

// response is a piece of a server's output, with the time at which the client gets it.
type response struct {
	bytes []byte
	due   time.Time
}

// relayLate connects one client to the server at address, until either connection or ctx ends.
func relayLate(ctx context.Context, client net.Conn, address string, delay time.Duration) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	stop := context.AfterFunc(ctx, func() { server.Close() })
	defer stop()

	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		_, _ = io.Copy(server, client) // ends with either connection
		server.Close()
	})
	responses := make(chan response, maxDelayed)
	running.Go(func() {
		for r := range responses {
			time.Sleep(time.Until(r.due))
			_, _ = client.Write(r.bytes) // the copy of the requests notices a closed client
		}
		client.Close()
	})

	defer close(responses)
	buffer := make([]byte, 64<<10)
	for n, err := server.Read(buffer); err == nil; n, err = server.Read(buffer) {
		responses <- response{append([]byte(nil), buffer[:n]...), time.Now().Add(delay)}
	}
}
