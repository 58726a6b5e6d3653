package kafka

import (
	"bytes"
	"net"
	"sync/atomic"
)

// franzConn is a connection of franz-go with SASL or TLS. That client gives up at any refused
// login, although some refusals are temporary. So franzConn reads the login response before franz-go
// does. It passes a refusal to logins.judge (logins.go), which tells the temporary ones from the
// final ones, and Read returns the resulting error.
//
// franz-go writes each request with one call, and has no other request in flight during a login.
type franzConn struct {
	net.Conn
	addr     string
	logins   *logins
	loggedIn atomic.Bool
	// last is the type of the last request, or nil.
	last atomic.Pointer[requestHeader]
	// unread is the inspected part of a response that franz-go has not read yet. It belongs to the
	// reading goroutine, and so does inspected, which is the request of that response.
	unread    bytes.Reader
	inspected *requestHeader
}

// Write implements net.Conn.
func (c *franzConn) Write(frame []byte) (int, error) {
	if h := headerOf(frame); h != nil {
		c.last.Store(h)
		isLogin := h.api == APIVersions || h.api == APISaslHandshake || h.api == APISaslAuthenticate
		// The first request after the login exchange shows that the broker has accepted the login.
		if !isLogin && !c.loggedIn.Swap(true) {
			c.logins.accept(c.addr)
		}
	}
	return c.Conn.Write(frame)
}

// Read implements net.Conn.
func (c *franzConn) Read(p []byte) (int, error) {
	// Inspect each SaslAuthenticate response once, before franz-go gets its first byte.
	if h := c.last.Load(); h != nil && h != c.inspected && h.api == APISaslAuthenticate {
		c.inspected = h
		if err := c.inspect(h.version); err != nil {
			return 0, c.judge(err)
		}
	}
	if c.unread.Len() > 0 {
		return c.unread.Read(p)
	}
	n, err := c.Conn.Read(p)
	return n, c.judge(err)
}

// inspect reads the start of a SaslAuthenticate response into unread, and returns its refusal.
func (c *franzConn) inspect(version int16) error {
	head, _, err := readHead(c.Conn)
	if err != nil {
		return err
	}
	c.unread.Reset(head)
	if refusal := refusalIn(head[min(responseHeader, len(head)):], version); refusal != nil {
		return refusal
	}
	return nil
}

func (c *franzConn) judge(err error) error {
	if err == nil {
		return nil
	}
	return c.logins.judge(c.addr, err, c.loggedIn.Load())
}
