// Package socketio moves large buffers through a connection with little work for Go's scheduler.
//
// A socket of package net never blocks in the kernel, but Go treats each read and write as if it
// might. Copying a fetch response takes over 20 µs. After that time the runtime hands the processor
// to another thread, and its monitor thread polls at its highest rate for a millisecond. On Linux,
// this package makes the calls of a plain TCP connection without announcing them to the scheduler.
// Deadlines and Close work as usual.
package socketio

import "net"

// Conn reads and writes a connection. One goroutine may read while another writes.
type Conn interface {
	Read(p []byte) (int, error)
	// WriteAll writes all buffers in order. It may change the list, but not the bytes.
	WriteAll(buffers net.Buffers) error
}

// ordinary uses the methods of the connection.
type ordinary struct{ net.Conn }

// WriteAll implements Conn.
func (c ordinary) WriteAll(buffers net.Buffers) error {
	_, err := buffers.WriteTo(c.Conn)
	return err
}
