//go:build !linux || race

package socketio

import "net"

// Of returns the reader and writer of conn. The race detector needs the ordinary calls, from which
// it learns that a response follows its request.
func Of(conn net.Conn) Conn { return ordinary{conn} }
