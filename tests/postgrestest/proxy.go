package postgrestest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Fault is something that a Proxy does to one connection.
type Fault int

// The faults. Each waits for a transaction that has sent rows with COPY, for ON CONFLICT DO NOTHING,
// or for a sink's own statement.
const (
	// LoseCommit cuts the connection before the server gets the COMMIT.
	LoseCommit Fault = iota
	// LoseCommitResponse cuts the client off, and then passes its COMMIT on.
	LoseCommitResponse
	// StallCopy leaves the server waiting for the end of the COPY, as a paused client does.
	StallCopy
)

// Proxy passes connections without TLS on to a database, and can disturb a transaction. The
// embedded Database has the port of the proxy, so its URL leads through the proxy.
type Proxy struct {
	Database
	armed atomic.Pointer[armedFault]
}

// armedFault is a fault that has yet to occur. hit is closed when it does.
type armedFault struct {
	fault Fault
	hit   chan struct{}
}

// Proxied returns a proxy for the database.
func (d Database) Proxied() *Proxy { return d.proxy(readPostgres) }

// Message is a request of a client.
type Message struct {
	Bytes []byte
	// HasRows is true if the message shows that the transaction has sent rows, as the end of a COPY
	// does. MayStall is true for a message that StallCopy withholds.
	HasRows, IsCommit, MayStall bool
}

// Protocol reads one message from a client. isFirst is true for the first message of a connection.
type Protocol func(client io.Reader, isFirst bool) (Message, error)

// ProxyFor returns a proxy for another kind of server on loopback. Only its Port and Arm apply.
func ProxyFor(t testing.TB, port string, read Protocol) *Proxy {
	return Database{t: t, Port: port}.proxy(read)
}

// proxy starts a proxy for d on a free port. It ends with the test.
func (d Database) proxy(read Protocol) *Proxy {
	d.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(d.t, err)
	p := &Proxy{Database: d}
	_, p.Port, _ = net.SplitHostPort(listener.Addr().String())
	var running sync.WaitGroup
	running.Go(func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			running.Go(func() { p.relay(client, "127.0.0.1:"+d.Port, read) })
		}
	})
	d.t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	return p
}

// Arm makes a fault occur once. Calling await blocks until the fault has occurred.
func (p *Proxy) Arm(f Fault) (await func()) {
	a := &armedFault{f, make(chan struct{})}
	p.armed.Store(a)
	return func() {
		select {
		case <-a.hit:
		case <-time.After(patience):
			p.t.Fatalf("no transaction has met fault %d", f)
		}
	}
}

// hits reports whether f is armed, and disarms it. Only one connection gets true for each Arm.
func (p *Proxy) hits(f Fault) bool {
	a := p.armed.Load()
	if a == nil || a.fault != f || !p.armed.CompareAndSwap(a, nil) {
		return false
	}
	close(a.hit)
	return true
}

// relay connects one client to the server at address, until either connection or the test ends. The
// responses pass unchanged, and the requests go through forward.
func (p *Proxy) relay(client net.Conn, address string, read Protocol) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	stop := context.AfterFunc(p.t.Context(), func() { server.Close() })
	defer stop()
	var responses sync.WaitGroup
	responses.Go(func() {
		_, _ = io.Copy(client, server) // ends with either connection
		client.Close()
	})
	if !p.forward(client, server, read) {
		server.Close()
	}
	responses.Wait()
}

// forward passes the client's messages on. It reports whether the server's connection must stay
// open until the server responds or closes it.
func (p *Proxy) forward(client, server net.Conn, read Protocol) (keep bool) {
	// copied is true if the current transaction has sent rows. A COMMIT without rows meets no
	// fault.
	copied := false
	for isFirst := true; ; isFirst = false {
		m, err := read(client, isFirst)
		if err != nil {
			return false
		}
		switch {
		case m.MayStall && p.hits(StallCopy):
			return true
		case m.IsCommit && copied && p.hits(LoseCommit):
			return false
		case m.IsCommit && copied && p.hits(LoseCommitResponse):
			client.Close()
			keep = true
		}
		copied = m.HasRows || copied && !m.IsCommit
		if _, err := server.Write(m.Bytes); err != nil || keep {
			return keep
		}
	}
}

// readPostgres is the Protocol of PostgreSQL. A message begins with a byte for its type and four
// bytes of length. The type 'c' is CopyDone, and 'Q' is a simple query.
func readPostgres(client io.Reader, isFirst bool) (Message, error) {
	header := 5
	if isFirst { // that message has no type
		header = 4
	}
	m, err := readMessage(client, header)
	if err != nil {
		return Message{}, err
	}
	endsCopy := m[0] == 'c'
	isCommit := m[0] == 'Q' && string(m[header:]) == "COMMIT\x00"
	endsInsert := m[0] == 'Q' && string(m[header:]) == "RELEASE SAVEPOINT weir_insert\x00"
	isOfStatement := m[0] == 'Q' && string(m[header:]) == "SET LOCAL TimeZone = 'UTC'\x00"
	hasRows := endsCopy || endsInsert || isOfStatement
	return Message{Bytes: m, HasRows: hasRows, MayStall: endsCopy, IsCommit: isCommit}, nil
}

// readMessage reads a message whose header has the given number of bytes. The last four of them are
// the length, which counts those four bytes and the body.
func readMessage(from io.Reader, header int) ([]byte, error) {
	m := make([]byte, header)
	if _, err := io.ReadFull(from, m); err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(from, int64(binary.BigEndian.Uint32(m[header-4:]))-4))
	return append(m[:header:header], body...), err
}
