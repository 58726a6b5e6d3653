//go:build !race

package socketio

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// The limits of one system call. maxBytes bounds the time for which a garbage collection may have
// to wait for the call. maxBuffers is Linux's IOV_MAX.
const maxBytes, maxBuffers = 1 << 20, 1024

// Of returns the reader and writer of conn. Only a plain TCP connection gets direct system calls.
// Builds with the race detector use other.go instead, because the detector learns from the ordinary
// calls that a response follows its request.
func Of(conn net.Conn) Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return ordinary{conn}
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return ordinary{conn}
	}
	d := &direct{conn: conn, raw: raw, in: call{trap: syscall.SYS_READV}, out: call{trap: syscall.SYS_WRITEV}}
	d.tryRead, d.tryWrite = d.in.try, d.out.try
	return d
}

// direct makes its own system calls, and waits in Go's network poller.
type direct struct {
	conn    net.Conn
	raw     syscall.RawConn
	in, out call
	// These method values are made once, so that a call allocates nothing.
	tryRead, tryWrite func(fd uintptr) bool
}

// Read implements Conn.
func (d *direct) Read(p []byte) (int, error) {
	if !d.in.prepare(p) {
		return 0, nil
	}
	n, err := d.finish("read", &d.in, d.raw.Read(d.tryRead))
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

// WriteAll implements Conn.
func (d *direct) WriteAll(buffers net.Buffers) error {
	for d.out.prepare(buffers...) {
		n, err := d.finish("write", &d.out, d.raw.Write(d.tryWrite))
		if err != nil {
			return err
		}
		// The write may be partial. Drop the n bytes that it has taken.
		for n > len(buffers[0]) {
			n, buffers = n-len(buffers[0]), buffers[1:]
		}
		buffers[0] = buffers[0][n:]
	}
	return nil
}

// finish returns the result of a call, with an error as package net words it. waited is the error
// of the poller.
func (d *direct) finish(op string, c *call, waited error) (int, error) {
	clear(c.vectors) // they would keep the buffers alive
	var cause error
	switch {
	case waited != nil:
		cause = cmp.Or(errors.Unwrap(waited), waited)
	case c.errno != 0:
		cause = os.NewSyscallError(op, c.errno)
	default:
		return int(c.moved), nil //nolint:gosec // at most maxBytes
	}
	return 0, &net.OpError{Op: op, Net: "tcp", Source: d.conn.LocalAddr(), Addr: d.conn.RemoteAddr(), Err: cause}
}

// call is the arguments and the result of a readv or writev.
type call struct {
	// trap is the number of the system call.
	trap    uintptr
	vectors []syscall.Iovec
	// moved is the number of bytes that the call has read or written.
	moved uintptr
	errno syscall.Errno
}

// prepare points the call at the start of the buffers. It reports whether they have any bytes.
func (c *call) prepare(buffers ...[]byte) bool {
	c.vectors = c.vectors[:0]
	room := maxBytes
	for _, b := range buffers {
		if room == 0 || len(c.vectors) == maxBuffers {
			break
		}
		if n := min(len(b), room); n > 0 {
			v := syscall.Iovec{Base: &b[0]}
			v.SetLen(n)
			c.vectors, room = append(c.vectors, v), room-n
		}
	}
	return len(c.vectors) > 0
}

// try makes the call. It returns false if the socket is not ready.
func (c *call) try(fd uintptr) bool {
	for {
		//nolint:gosec // the vectors describe slices of the caller
		c.moved, _, c.errno = syscall.RawSyscall(c.trap, fd, uintptr(unsafe.Pointer(&c.vectors[0])), uintptr(len(c.vectors)))
		if c.errno != syscall.EINTR {
			return c.errno != syscall.EAGAIN
		}
	}
}
