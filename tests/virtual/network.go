package virtual

import (
	"context"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"testing"
)

// backlog is the greatest number of connections that may wait for Accept. A listener refuses
// further ones.
const backlog = 1024

// Network is one process's access to a network in memory. It implements tcp.Network. Addresses are
// IP:port, and no address reaches a real socket.
type Network struct {
	shared *switchboard
	// sockets are the open listeners and connections of the process, or nil after Unplug. The lock of
	// shared guards them.
	sockets map[io.Closer]struct{}
}

// switchboard is the part of a network that all processes share.
type switchboard struct {
	sync.Mutex
	listeners map[netip.AddrPort]*listener
	// lastPort is the port that FreeAddress has returned last.
	lastPort uint16
}

func newNetwork() *Network {
	shared := &switchboard{listeners: map[netip.AddrPort]*listener{}, lastPort: 20000}
	return &Network{shared: shared, sockets: map[io.Closer]struct{}{}}
}

// NewProcess returns the Network of a further simulated process, on the network of a test in
// virtual time. Its Unplug closes only the sockets of that process.
func NewProcess(t testing.TB) *Network {
	t.Helper()
	first, ok := NetworkOf(t).(*Network)
	if !ok {
		t.Fatal("the test runs on the wall clock; wrap it in virtual.Test")
	}
	return &Network{shared: first.shared, sockets: map[io.Closer]struct{}{}}
}

// Unplug closes the sockets of the process, as SIGKILL does, and refuses new ones.
func (n *Network) Unplug() {
	n.shared.Lock()
	open := slices.Collect(maps.Keys(n.sockets))
	n.sockets = nil
	n.shared.Unlock()
	for _, socket := range open {
		socket.Close()
	}
}

// FreeAddress returns a loopback address that it has not returned before.
func (n *Network) FreeAddress() string {
	n.shared.Lock()
	defer n.shared.Unlock()
	n.shared.lastPort++
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), n.shared.lastPort).String()
}

// Listen implements tcp.Network.
func (n *Network) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, opError("listen", err)
	}
	if at.Port() == 0 {
		return n.Listen(ctx, network, n.FreeAddress())
	}

	n.shared.Lock()
	defer n.shared.Unlock()
	switch {
	case n.sockets == nil:
		return nil, opError("listen", syscall.ENETDOWN)
	case n.shared.listeners[at] != nil:
		return nil, opError("listen", syscall.EADDRINUSE)
	}
	l := &listener{owner: n, at: at, waiting: make(chan *conn, backlog)}
	n.shared.listeners[at] = l
	n.sockets[l] = struct{}{}
	return l, nil
}

// Dial implements tcp.Network. It never waits.
func (n *Network) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, opError("dial", err)
	}

	n.shared.Lock()
	defer n.shared.Unlock()
	l := n.shared.listeners[at]
	switch {
	case ctx.Err() != nil:
		return nil, opError("dial", ctx.Err())
	case n.sockets == nil:
		return nil, opError("dial", syscall.ENETDOWN)
	// Nothing listens there, the listening process is being unplugged, or its backlog is full.
	case l == nil || l.owner.sockets == nil || len(l.waiting) == backlog:
		return nil, opError("dial", syscall.ECONNREFUSED)
	}
	from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}
	client := &conn{owner: n, in: newPipe(), out: newPipe(), local: from, remote: l.Addr()}
	server := &conn{owner: l.owner, in: client.out, out: client.in, local: l.Addr(), remote: from}
	n.sockets[client] = struct{}{}
	l.owner.sockets[server] = struct{}{}
	l.waiting <- server
	return client, nil
}

func (n *Network) forget(socket io.Closer) {
	n.shared.Lock()
	defer n.shared.Unlock()
	delete(n.sockets, socket)
}

func opError(op string, cause error) error { return &net.OpError{Op: op, Net: "tcp", Err: cause} }

// listener is a listening socket of the process owner. waiting has the connections that it has not
// accepted yet.
type listener struct {
	owner   *Network
	at      netip.AddrPort
	waiting chan *conn
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }

func (l *listener) Accept() (net.Conn, error) {
	c, open := <-l.waiting
	if !open {
		return nil, opError("accept", net.ErrClosed)
	}
	return c, nil
}

// Close frees the address, and closes the connections that were not accepted. It may be called
// again, even after another listener has taken the address.
func (l *listener) Close() error {
	shared := l.owner.shared
	shared.Lock()
	if shared.listeners[l.at] == l {
		delete(shared.listeners, l.at)
		close(l.waiting)
	}
	shared.Unlock()

	for c := range l.waiting {
		c.Close()
	}
	l.owner.forget(l)
	return nil
}
