// Package ports gives tests listen addresses that stay reserved while nothing listens on them, for
// example between two starts of an instance.
package ports

import (
	"net"
	"sync"
	"syscall"
	"testing"

	"github.com/weirstream/weir/tests/virtual"
)

// The ports lie below those of the brokers (tests/broker/kafka.sh), and below the ephemeral range.
// Each test process reserves a block of ports by listening on its first port.
const (
	lowest = 10_000
	blocks = 25
	size   = 200
)

// block is the range of ports that this process has reserved. first is its first port, at which
// claim listens. given counts the ports that Free has tried, and so selects the next one.
var block struct {
	sync.Mutex
	claim *net.TCPListener // until the process ends
	first int
	given int
}

// Free returns an address that no other test has. It takes the ports of this process's block in
// turn, so it repeats an address only after all the others. A test in virtual time (package
// virtual) gets an address of its simulated network instead.
func Free(t testing.TB) string {
	t.Helper()
	if network, ok := virtual.NetworkOf(t).(*virtual.Network); ok {
		return network.FreeAddress()
	}

	block.Lock()
	defer block.Unlock()
	if block.claim == nil {
		claim(t)
	}
	for range size {
		block.given++
		if l := listen(block.first + 1 + block.given%(size-1)); l != nil {
			release(l)
			return l.Addr().String()
		}
	}
	t.Fatalf("somebody listens at each port from %d to %d", block.first, block.first+size-1)
	return ""
}

// release frees the port at once. A child process that is just starting has a copy of the socket, which
// would go on listening after a mere Close.
func release(l *net.TCPListener) {
	if socket, err := l.SyscallConn(); err == nil {
		_ = socket.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
	}
	_ = l.Close()
}

// claim takes the first block that no other process has.
func claim(t testing.TB) {
	t.Helper()
	for block.first = lowest; block.first < lowest+blocks*size; block.first += size {
		if block.claim = listen(block.first); block.claim != nil {
			return
		}
	}
	t.Fatalf("all ports from %d to %d are taken", lowest, lowest+blocks*size-1)
}

// listen returns nil if the port is in use.
func listen(port int) *net.TCPListener {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return nil
	}
	return l
}
