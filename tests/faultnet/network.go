package faultnet

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/tcp"
)

// Network carries the connections between instances. Its methods may be called from any goroutine.
//
// It runs one goroutine for each instance, which accepts, and three for each connection, one of
// them for each direction. Close waits for all.
type Network struct {
	// below is the real or simulated network on which the bytes travel.
	below   tcp.Network
	running sync.WaitGroup
	mu      struct {
		sync.Mutex
		listeners []net.Listener
		links     map[*link]struct{}
		routes    map[route]*state
		closed    bool
	}
}

// route is one direction between two instances, whichever of them opened the connection.
type route struct{ from, to string }

// state has the faults of a route. changed is closed and replaced whenever they change.
type state struct {
	held    bool
	delay   time.Duration
	changed chan struct{}
}

// New makes a network without instances, on which nothing fails.
func New() *Network { return NewOn(tcp.System{}) }

// NewOn is New for a network whose bytes travel over below.
func NewOn(below tcp.Network) *Network {
	n := &Network{below: below}
	n.mu.links, n.mu.routes = map[*link]struct{}{}, map[route]*state{}
	return n
}

// Attach returns the host:port at which other instances reach an instance that listens at target.
func (n *Network) Attach(instance, target string) (string, error) {
	l, err := n.below.Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("network between instances: %w", err)
	}
	n.mu.Lock()
	n.mu.listeners = append(n.mu.listeners, l)
	n.mu.Unlock()
	n.running.Go(func() { n.accept(l, instance, target) })
	return l.Addr().String(), nil
}

// Close ends all connections and waits for the network's goroutines.
func (n *Network) Close() {
	n.mu.Lock()
	n.mu.closed = true
	listeners := n.mu.listeners
	n.mu.listeners = nil
	n.mu.Unlock()
	for _, l := range listeners {
		_ = l.Close()
	}
	n.cut(func(*link) bool { return true })
	n.running.Wait()
}

// Hold holds back the bytes from one instance to another, until it is called with false.
// Connections that are opened meanwhile wait as well.
func (n *Network) Hold(from, to string, on bool) {
	n.change(route{from, to}, func(s *state) { s.held = on })
}

// Delay delays all traffic from one instance to another by d. A d of 0 removes the delay.
func (n *Network) Delay(from, to string, d time.Duration) {
	n.change(route{from, to}, func(s *state) { s.delay = d })
}

// Cut resets the connections between two instances and returns how many there were.
func (n *Network) Cut(a, b string) int {
	return n.cut(func(l *link) bool { return l.between(a, b) })
}

// Freeze permanently stops the traffic on the current connections between two instances, and
// returns their number. They stay open and new connections work, as when a middlebox drops its
// state.
func (n *Network) Freeze(a, b string) (count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.mu.links {
		if l.between(a, b) {
			l.freeze()
			count++
		}
	}
	return count
}

func (n *Network) change(r route, f func(*state)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.route(r)
	f(s)
	close(s.changed)
	s.changed = make(chan struct{})
}

// route returns the state of a route; mu is held.
func (n *Network) route(r route) *state {
	s := n.mu.routes[r]
	if s == nil {
		s = &state{changed: make(chan struct{})}
		n.mu.routes[r] = s
	}
	return s
}

// on returns a copy of the state of a route.
func (n *Network) on(r route) state {
	n.mu.Lock()
	defer n.mu.Unlock()
	return *n.route(r)
}

// cut resets the links that the function selects, and returns their number.
func (n *Network) cut(which func(*link) bool) (count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.mu.links {
		if which(l) {
			l.end()
			count++
		}
	}
	return count
}

func (n *Network) accept(l net.Listener, instance, target string) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return // closed
		}
		n.running.Go(func() { n.serve(conn, instance, target) })
	}
}

// serve carries one connection to the instance called, which listens at target. It reads the hello
// to learn who is calling, waits while the route from that caller is held, and only then dials the
// target. It forwards both directions until one of them ends.
func (n *Network) serve(from net.Conn, called, target string) {
	l := &link{
		network: n, called: called, ends: [2]net.Conn{from}, frozen: make(chan struct{}), ended: make(chan struct{}),
	}
	if !n.add(l) {
		reset(from)
		return
	}
	defer n.remove(l)
	defer l.end()
	hello, err := l.greet()
	if err != nil {
		return // the caller is not an instance, or has disconnected
	}
	if !l.wait(route{l.caller, called}) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	to, err := n.below.Dial(ctx, "tcp", target)
	if err != nil {
		return // the target is down, so the caller's connection is reset
	}
	if !l.joined(to) {
		reset(to)
		return
	}
	if _, err := to.Write(hello); err != nil {
		return
	}
	n.running.Go(func() { l.pump(to, from, route{called, l.caller}) })
	l.pump(from, to, route{l.caller, called})
}

// add registers a link. It reports false if the network is closed.
func (n *Network) add(l *link) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.mu.closed {
		n.mu.links[l] = struct{}{}
	}
	return !n.mu.closed
}

func (n *Network) remove(l *link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.mu.links, l)
}
