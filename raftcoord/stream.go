package raftcoord

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/remote/peer"
)

// preamble is the first message of a Raft connection. It names the cluster and both servers.
type preamble struct {
	Cluster string `json:"cluster"`
	From    string `json:"from"`
	To      string `json:"to"`
}

// errCut is the error of a Dial on a stream that was closed.
var errCut = errors.New("the connections of Raft are closed")

// stream is the raft.StreamLayer of the transport. Each connection begins with a preamble, so that
// a server never receives RPCs for a former server at its address, or from another cluster.
type stream struct {
	peer   *peer.Node
	server raft.ServerID
	// cluster returns the ID of this server's cluster, or "" if it has none.
	cluster func() string
	timeout time.Duration
	// addresses supplies the addresses to dial, and records those of incoming connections.
	addresses *addressBook
	// refused is told why a connection was not taken.
	refused func(from string, err error)
	// lost is called when an incoming connection ends, with the server that opened it and its
	// address.
	lost func(server raft.ServerID, hostPort string)
	// stops has the graceful shutdowns that peers have announced. It gets the hello of each
	// connection, which shows when a new process has replaced a stopped one; see stream.meet.
	stops    *plannedStops
	machines machineBook
	incoming chan net.Conn
	closed   chan struct{}
	once     sync.Once
	mu       struct {
		sync.Mutex
		// dialled and accepted are the open outgoing and incoming connections. dialled is nil after
		// Close.
		dialled  map[*dialledConn]struct{}
		accepted map[*acceptedConn]struct{}
	}
}

func newStream(p *peer.Node, server raft.ServerID, addresses *addressBook, cluster func() string) *stream {
	s := &stream{
		peer: p, server: server, addresses: addresses, cluster: cluster, timeout: askTimeout,
		incoming: make(chan net.Conn), closed: make(chan struct{}),
	}
	s.mu.dialled = make(map[*dialledConn]struct{})
	s.mu.accepted = make(map[*acceptedConn]struct{})
	return s
}

// handle is the peer.Node's handler of incoming connections: it lasts as long as the connection.
func (s *stream) handle(conn *peer.Conn) {
	refuse := func(err error) { conn.Refuse(peer.ReasonFrame, err) }
	s.meet(conn.Peer())
	c := newAcceptedConn(conn, refuse)
	c.left = func() bool { return s.stops.hasInstance(conn.Peer().Instance) }
	// Register the connection before welcome checks its cluster. Otherwise drain could miss it
	// while this server leaves that cluster, and its RPCs would still reach Raft afterwards.
	s.accepted(c, true)
	defer s.accepted(c, false)
	from, err := s.welcome(conn)
	if err != nil {
		if errors.Is(err, errInvalid) {
			refuse(err)
		}
		_ = c.Close()
		s.refused(conn.Peer().Instance, err)
		return
	}
	select {
	case s.incoming <- c:
	case <-s.closed:
		return
	}
	select {
	case <-c.done:
		s.lost(from, conn.Peer().Address)
	case <-s.closed:
	}
}

func (s *stream) accepted(c *acceptedConn, open bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if open {
		s.mu.accepted[c] = struct{}{}
	} else {
		delete(s.mu.accepted, c)
	}
}

// drain closes the incoming connections, and waits until Raft has handled all their RPCs. The
// transport signals that by closing a connection after its last RPC.
func (s *stream) drain() {
	s.mu.Lock()
	accepted := slices.Collect(maps.Keys(s.mu.accepted))
	s.mu.Unlock()
	for _, c := range accepted {
		_ = c.Conn.Close()
	}
	for _, c := range accepted {
		select {
		case <-c.done:
		case <-s.closed:
			return
		}
	}
}

// welcome reads the preamble and answers it. It returns the server that calls.
func (s *stream) welcome(conn *peer.Conn) (from raft.ServerID, err error) {
	if err := conn.SetDeadline(time.Now().Add(s.timeout)); err != nil {
		return "", err
	}
	var p preamble
	if err := readMessage(conn, &p); err != nil {
		return "", err
	}
	var refusal string
	from = raft.ServerID(p.From)
	switch cluster := s.cluster(); {
	case instanceOf(from) != conn.Peer().Instance:
		refusal = fmt.Sprintf("server %q is not of instance %q, which calls", p.From, conn.Peer().Instance)
	case p.To != string(s.server):
		refusal = fmt.Sprintf("server %s is meant, this is %s: its disk is another", p.To, s.server)
	case cluster == "" || p.Cluster != cluster:
		refusal = fmt.Sprintf("cluster %q is meant, this server is in %q", p.Cluster, cluster)
	}
	if err := writeMessage(conn, refusal); err != nil {
		return "", err
	}
	if refusal != "" {
		return "", errors.New(refusal) //nolint:err113 // for the log
	}
	s.addresses.hear(from, conn.Peer().Address)
	return from, conn.SetDeadline(time.Time{})
}

// Accept implements net.Listener.
func (s *stream) Accept() (net.Conn, error) {
	select {
	case c := <-s.incoming:
		return c, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It ends all connections, those that were dialled too.
func (s *stream) Close() error {
	s.once.Do(func() { close(s.closed) })
	s.mu.Lock()
	dialled := s.mu.dialled
	s.mu.dialled = nil
	s.mu.Unlock()
	var closing sync.WaitGroup
	for c := range dialled { // in parallel: each Close may block on a peer that does not read
		closing.Go(func() { _ = c.Conn.Close() })
	}
	closing.Wait()
	return nil
}

// Addr implements net.Listener.
func (s *stream) Addr() net.Addr { return raftAddr(serverAddress(s.server, s.peer.Addr())) }

// Dial implements raft.StreamLayer.
func (s *stream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, err := s.reach(address, timeout)
	if err != nil {
		return nil, err
	}
	c := &dialledConn{Conn: conn, of: s}
	if remote, ok := conn.(*peer.Conn); ok {
		c.process = remote.Peer().Process
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.dialled == nil {
		return nil, errors.Join(errCut, conn.Close())
	}
	s.mu.dialled[c] = struct{}{}
	return c, nil
}

// reach dials a server, preferring its advertised address to the configured one. If the target is
// this server itself, the connection is an in-memory pipe.
func (s *stream) reach(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	server, configured := splitAddress(address)
	if server == s.server {
		return s.loop()
	}
	hostPort := s.addresses.find(server, configured)
	conn, err := s.call(server, hostPort, timeout)
	if err != nil {
		s.addresses.missed(server, hostPort)
		return nil, err
	}
	return conn, nil
}

// call opens a Raft connection to server at hostPort, and exchanges the preamble.
func (s *stream) call(server raft.ServerID, hostPort string, timeout time.Duration) (*peer.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	go func() {
		select {
		case <-s.closed: // shutdown must not wait for an unresponsive peer
			cancel()
		case <-ctx.Done():
		}
	}()
	conn, err := s.peer.Dial(ctx, hostPort, peer.KindRaft, 0)
	if err != nil {
		return nil, err
	}
	s.meet(conn.Peer())
	if err := s.introduce(conn, server, timeout); err != nil {
		return nil, errors.Join(fmt.Errorf("server %s: %w", server, err), conn.Close())
	}
	return conn, nil
}

// introduce sends the preamble, and reads the response of welcome. That is the reason for a
// refusal, or "" if the connection is accepted.
func (s *stream) introduce(conn net.Conn, to raft.ServerID, timeout time.Duration) error {
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if err := writeMessage(conn, preamble{s.cluster(), string(s.server), string(to)}); err != nil {
		return err
	}
	var refusal string
	if err := readMessage(conn, &refusal); err != nil {
		return err
	}
	if refusal != "" {
		return fmt.Errorf("it refuses: %s", refusal) //nolint:err113 // for the log
	}
	return conn.SetDeadline(time.Time{})
}

// dialledConn is closed with its stream.
type dialledConn struct {
	net.Conn
	of *stream
	// process is the ID of the peer's process. obsolete is true once that process has stopped
	// gracefully and another has replaced it. Write then fails with net.ErrClosed, an error that
	// causes no warning in the log.
	process  string
	obsolete atomic.Bool
}

func (c *dialledConn) Write(p []byte) (int, error) {
	if c.obsolete.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(p)
}

func (c *dialledConn) Close() error {
	c.of.mu.Lock()
	delete(c.of.mu.dialled, c)
	c.of.mu.Unlock()
	return c.Conn.Close()
}

// raftAddr is a raft.ServerAddress as a net.Addr.
type raftAddr string

func (raftAddr) Network() string  { return "tcp" }
func (a raftAddr) String() string { return string(a) }
