package peer

import (
	"fmt"
	"net"
	"sync"
	"time"
)

// farewell is the timeout for closing a connection.
const farewell = 200 * time.Millisecond

// Conn is a connection after its handshake.
type Conn struct {
	net.Conn
	// raw is the TCP connection, below TLS if that is used.
	raw  net.Conn
	peer Hello
	// closed is called once by Close. It frees the slot of an incoming connection.
	closed func()
	// refused counts and logs why the connection is not wanted any more.
	refused func(error)
	// once guards Close, and err is the result of the first call.
	once sync.Once
	err  error
	// blamed makes sure that only the first call of Refuse is counted.
	blamed sync.Once
}

// Peer returns the hello of the other side.
func (c *Conn) Peer() Hello { return c.peer }

// Unwrap returns the underlying *net.TCPConn or *tls.Conn. net.Buffers can use a vectored write
// only on a bare TCP connection. The caller must still close the Conn.
func (c *Conn) Unwrap() net.Conn { return c.Conn }

// Close closes the connection. Later calls return the result of the first. If the peer does not
// read, Close gives up after the timeout farewell, and closes the TCP connection below TLS.
func (c *Conn) Close() error {
	c.once.Do(func() {
		// TLS first sends close_notify, which can block for five seconds.
		cut := time.AfterFunc(farewell, func() { _ = c.raw.Close() })
		c.err = c.Conn.Close()
		cut.Stop()
		c.closed()
	})
	return c.err
}

// Refuse closes a connection that proves unacceptable after its handshake, and counts and logs that
// like a rejected handshake. Any goroutine may call it. Only the first call is counted.
func (c *Conn) Refuse(reason Reason, err error) {
	c.blamed.Do(func() {
		c.refused(fmt.Errorf("instance %q: %w", c.peer.Instance, &RefusedError{Reason: reason, Detail: err.Error()}))
	})
	_ = c.Close()
}

// keepAlive returns TCP keep-alive settings that detect a dead peer on an idle connection in about
// ten seconds.
func keepAlive() net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: 4 * time.Second, Interval: 2 * time.Second, Count: 3}
}
