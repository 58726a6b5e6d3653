package viewclient

import (
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"
)

// headStart is how long the attempt on one address runs before the next address is tried too.
const headStart = 250 * time.Millisecond

// sharedTransport is http.DefaultTransport with a racingDialer. All clients share its connections.
var sharedTransport = sync.OnceValue(func() http.RoundTripper {
	standard, ok := http.DefaultTransport.(*http.Transport)
	if !ok || standard.DialContext == nil {
		return nil // the program has replaced the transport, and net/http uses that one
	}
	transport := standard.Clone()
	transport.DialContext = racingDialer{lookup: net.DefaultResolver.LookupHost, dial: standard.DialContext}.connect
	return transport
})

// racingDialer connects to a name whose addresses are different instances. net.Dialer would always
// begin with the first address, and wait many seconds for it if its node is lost.
type racingDialer struct {
	lookup func(ctx context.Context, host string) ([]string, error)
	dial   func(ctx context.Context, network, address string) (net.Conn, error)
}

// connect tries the addresses in random order, so that a repeated request can reach another instance.
func (d racingDialer) connect(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	found, _ := d.lookup(ctx, host) // dial reports a name that does not resolve
	if len(found) < 2 {
		return d.dial(ctx, network, address)
	}

	addresses := make([]string, len(found))
	for from, to := range rand.Perm(len(found)) {
		addresses[to] = net.JoinHostPort(found[from], port)
	}
	return d.race(ctx, network, addresses)
}

// race returns the first connection that succeeds, or the last error. The next attempt starts after
// headStart, or as soon as an attempt fails.
func (d racingDialer) race(ctx context.Context, network string, addresses []string) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	results, over := make(chan result), make(chan struct{})
	defer close(over)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	attempt := func(address string) {
		conn, err := d.dial(ctx, network, address)
		select {
		case results <- result{conn, err}:
		case <-over:
			if err == nil {
				_ = conn.Close() // nothing was written
			}
		}
	}

	for started, ended := 0, 0; ; {
		var next <-chan time.Time
		if started < len(addresses) {
			go attempt(addresses[started])
			started, next = started+1, time.After(headStart)
		}
		select {
		case <-next:
		case r := <-results:
			ended++
			if r.err == nil || ended == len(addresses) {
				return r.conn, r.err
			}
		}
	}
}
