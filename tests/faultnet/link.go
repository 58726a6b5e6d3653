package faultnet

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// link is a caller's connection, and the connection to the called instance that it is forwarded to.
type link struct {
	network *Network
	// caller and called are the names of the instances. caller is empty until greet has read it.
	caller, called string
	// frozen is closed when the link stops forwarding, and ended when its connections are closed.
	frozen, ended chan struct{}
	// freezing guards the closing of frozen, and the field once guards the closing of ended.
	freezing, once sync.Once
	mu             sync.Mutex
	// ends[0] is the caller's connection. ends[1] is the connection to the called instance, and is
	// nil until the method joined sets it.
	ends [2]net.Conn
}

const (
	helloHeader = 10      // magic, version, length
	maxHello    = 4 << 10 // as internal/remote/peer has it
)

var errHello = errors.New("no hello of an instance")

// between reports whether the link connects a and b, whichever of them has opened it.
func (l *link) between(a, b string) bool {
	return l.caller == a && l.called == b || l.caller == b && l.called == a
}

func (l *link) freeze() { l.freezing.Do(func() { close(l.frozen) }) }

// greet reads the hello, the first message on a connection, and sets l.caller from it. A hello is a
// header that ends with a 4-byte length, and then that many bytes of JSON. greet returns the whole
// hello, which has yet to be forwarded.
func (l *link) greet() ([]byte, error) {
	buf := make([]byte, helloHeader+maxHello)
	if _, err := io.ReadFull(l.ends[0], buf[:helloHeader]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(buf[helloHeader-4:])
	if size > maxHello {
		return nil, errHello
	}
	hello := buf[:helloHeader+size]
	if _, err := io.ReadFull(l.ends[0], hello[helloHeader:]); err != nil {
		return nil, err
	}
	var says struct{ Instance string }
	if err := json.Unmarshal(hello[helloHeader:], &says); err != nil || says.Instance == "" {
		return nil, errHello
	}
	l.network.mu.Lock() // Cut reads l.caller
	defer l.network.mu.Unlock()
	l.caller = says.Instance
	return hello, nil
}

// joined adds the connection to the called instance. It reports false if the link has ended
// already.
func (l *link) joined(to net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.ended:
		return false
	default:
		l.ends[1] = to
		return true
	}
}

// end resets both ends.
func (l *link) end() {
	l.once.Do(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		close(l.ended)
		for _, c := range l.ends {
			if c != nil {
				reset(c)
			}
		}
	})
}

// pump forwards one direction. It ends the whole link when it returns, because instances do not use
// half-closed connections.
func (l *link) pump(from, to net.Conn, r route) {
	defer l.end()
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		if !l.wait(r) {
			return
		}
		if err != nil {
			_ = to.Close() // a graceful close, so that the bytes already sent arrive
			return
		}
		if _, err := to.Write(buf[:n]); err != nil {
			return
		}
	}
}

// wait applies the route's delay, and blocks while the route is held or the link is frozen. It
// reports whether forwarding should continue.
func (l *link) wait(r route) bool {
	s := l.network.on(r)
	if s.delay > 0 && !l.sleep(s.delay) {
		return false
	}
	for ; s.held; s = l.network.on(r) {
		select {
		case <-s.changed:
		case <-l.ended:
			return false
		}
	}
	select {
	case <-l.frozen:
		<-l.ended
		return false
	default:
		return true
	}
}

func (l *link) sleep(d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-l.ended:
		return false
	}
}

// reset closes c with a TCP reset, so that the peer does not see EOF.
func reset(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only on a closed connection
	}
	_ = c.Close()
}
