package raftcoord

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"
)

const (
	// maxEntries limits the entries in one AppendEntries RPC.
	maxEntries = 16
	// maxCall limits the size of a Raft RPC in bytes. It allows maxEntries of the largest commands
	// plus framing, which is more than a snapshot takes.
	maxCall = maxEntries*maxCommand + 1<<20
	// stalledAfter is the read timeout within an RPC.
	stalledAfter = 10 * time.Second
)

// acceptedConn is an incoming Raft connection. It limits the size of an RPC and stalls within it,
// because Raft's transport trusts its peer and would read any amount for any time. RPCs arrive one
// at a time, so each ends with its response. One goroutine at a time uses Read and Write.
type acceptedConn struct {
	net.Conn
	// refuse closes the connection because of invalid input.
	refuse func(error)
	// left, unless it is nil, reports whether the peer has stopped gracefully.
	left func() bool
	// called counts the bytes read of the current RPC. limited is true if the connection has a
	// deadline.
	called  int
	limited bool
	// done is closed by Close.
	done chan struct{}
	once sync.Once
}

func newAcceptedConn(c net.Conn, refuse func(error)) *acceptedConn {
	return &acceptedConn{Conn: c, refuse: refuse, done: make(chan struct{})}
}

// Read implements net.Conn. It rejects an RPC that is too large or stalls.
func (c *acceptedConn) Read(p []byte) (int, error) {
	if err := c.limit(); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(p)
	c.called += n
	if c.called > maxCall {
		err = fmt.Errorf("%w: a call of Raft of more than %d bytes", errInvalid, maxCall)
	}
	// The RPC is too large, or has stalled for stalledAfter.
	if c.called > maxCall || c.limited && errors.Is(err, os.ErrDeadlineExceeded) {
		c.refuse(err)
	}
	return n, c.excuse(err)
}

// excuse returns net.ErrClosed in place of err if the peer has stopped gracefully. Raft logs a
// failed connection without the name of the peer, so the log filter (Node.expects) can tell only
// from the error that the failure is harmless.
func (c *acceptedConn) excuse(err error) error {
	if err != nil && c.left != nil && c.left() {
		return net.ErrClosed
	}
	return err
}

// limit sets the deadline of the next read. The first read of an RPC has none, because a connection
// may be idle between RPCs.
func (c *acceptedConn) limit() error {
	var until time.Time
	if c.called > 0 {
		until = time.Now().Add(stalledAfter)
	} else if !c.limited {
		return nil
	}
	c.limited = c.called > 0
	return c.SetReadDeadline(until)
}

// Write implements net.Conn. Writing a response ends the current RPC.
func (c *acceptedConn) Write(p []byte) (int, error) {
	c.called = 0
	n, err := c.Conn.Write(p)
	return n, c.excuse(err)
}

// Close implements net.Conn.
func (c *acceptedConn) Close() error {
	c.once.Do(func() { close(c.done) })
	return c.Conn.Close()
}
