package virtual

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// maxUnread is the number of unread bytes at which further writes to a connection fail. A write
// cannot wait as in net.Pipe, because a writer that holds a mutex would then stop the clock.
const maxUnread = 64 << 20

// pipe is one direction of a connection. The lock of changed guards the other fields.
type pipe struct {
	changed                    *sync.Cond
	unread                     bytes.Buffer
	writerClosed, readerClosed bool
	deadline                   time.Time
}

func newPipe() *pipe { return &pipe{changed: sync.NewCond(new(sync.Mutex))} }

func (p *pipe) update(change func()) {
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	change()
	p.changed.Broadcast()
}

// wait returns after an update, or at the deadline.
func (p *pipe) wait() {
	if !p.deadline.IsZero() {
		timer := time.AfterFunc(time.Until(p.deadline), func() { p.update(func() {}) })
		defer timer.Stop()
	}
	p.changed.Wait()
}

// conn is one end of a connection in memory. Its in is the out of the other end. owner is the
// process that has this end.
type conn struct {
	owner         *Network
	in, out       *pipe
	local, remote net.Addr
}

// Read waits for data. As with TCP, it returns the unread bytes before it reports that the other
// end has closed.
func (c *conn) Read(b []byte) (int, error) {
	p := c.in
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	for {
		switch {
		case p.readerClosed:
			return 0, opError("read", net.ErrClosed)
		case !p.deadline.IsZero() && !time.Now().Before(p.deadline):
			return 0, opError("read", os.ErrDeadlineExceeded)
		case p.unread.Len() > 0 || len(b) == 0:
			return p.unread.Read(b)
		case p.writerClosed:
			return 0, io.EOF
		}
		p.wait()
	}
}

// Write never waits, so it needs no deadline; see maxUnread.
func (c *conn) Write(b []byte) (n int, err error) {
	p := c.out
	p.update(func() {
		switch {
		case p.writerClosed:
			err = opError("write", net.ErrClosed)
		case p.readerClosed:
			err = opError("write", syscall.EPIPE)
		case p.unread.Len() >= maxUnread:
			err = opError("write", syscall.ENOBUFS)
		default:
			n, err = p.unread.Write(b)
		}
	})
	return n, err
}

func (c *conn) Close() error {
	c.out.update(func() { c.out.writerClosed = true })
	c.in.update(func() { c.in.readerClosed = true })
	c.owner.forget(c)
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.update(func() { c.in.deadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) LocalAddr() net.Addr              { return c.local }
func (c *conn) RemoteAddr() net.Addr             { return c.remote }
