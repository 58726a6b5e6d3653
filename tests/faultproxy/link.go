package faultproxy

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxFrame bounds what a peer can make the proxy allocate; brokers refuse larger requests too.
const maxFrame = 100 << 20

// link is a client's connection and the one to the broker that it is forwarded to.
type link struct {
	proxy          *Proxy
	client, broker net.Conn
	// torn is true if Swallow has dropped a frame. The proxy's lock guards it.
	torn bool

	mu sync.Mutex
	// pending are the forwarded requests without a response, oldest first. The broker responds in
	// that order.
	pending []pending
	// detached is true if the client was disconnected while one of its requests is still in flight.
	detached bool
}

// pending is a request that waits for its response. fault is the kind of fault that has hit it, if
// any, and since is when it was forwarded.
type pending struct {
	request     kmsg.Key
	version     int16
	correlation uint32
	fault       Kind
	since       time.Time
}

// requests forwards frames from the client until a side ends or a fault ends the link.
func (l *link) requests() error {
	for {
		frame, err := readFrame(l.client)
		if err != nil {
			return err
		}
		// A request begins with its length (4 bytes), API key (2), version (2) and correlation ID
		// (4).
		if len(frame) < 12 {
			return fmt.Errorf("fault proxy: a request of %d bytes has no header", len(frame))
		}
		key, correlation := kmsg.Key(binary.BigEndian.Uint16(frame[4:])), binary.BigEndian.Uint32(frame[8:])
		if err := l.proxy.admit(key, versionOf(frame)); err != nil {
			return err
		}
		fault := l.proxy.match(key)
		switch fault.Kind {
		case LoseRequest:
			return nil
		case HalfRequest:
			_, err := l.broker.Write(frame[:len(frame)/2])
			l.broker.Close() // no reset, which could overtake what was written
			return err
		case Late:
			return l.late(frame, key, correlation, fault)
		case Slow:
			l.proxy.sleep(fault.Delay)
		}
		if !l.proxy.pass(l, ToBroker) {
			continue
		}
		l.expect(key, versionOf(frame), correlation, fault.Kind)
		if _, err := l.broker.Write(frame); err != nil {
			return err
		}
	}
}

// late resets the client, and sends its request to the broker after fault.Delay. The connection to
// the broker stays open until the response arrives.
func (l *link) late(frame []byte, key kmsg.Key, correlation uint32, fault Fault) error {
	l.mu.Lock()
	l.detached = true
	l.mu.Unlock()
	reset(l.client)
	l.proxy.sleep(fault.Delay)
	l.expect(key, versionOf(frame), correlation, LoseAnswer)
	if _, err := l.broker.Write(frame); err != nil {
		return err
	}
	<-l.proxy.closing // l.answers resets the link when the response arrives
	return nil
}

// versionOf returns the version of a request.
func versionOf(frame []byte) int16 { return int16(binary.BigEndian.Uint16(frame[6:])) }

// expect notes a request that is about to be forwarded.
func (l *link) expect(request kmsg.Key, version int16, correlation uint32, fault Kind) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending = append(l.pending, pending{request, version, correlation, fault, time.Now()})
}

// answers forwards frames from the broker until a side ends or a fault ends the link.
func (l *link) answers() error {
	for {
		frame, err := readFrame(l.broker)
		if err != nil {
			return err
		}
		// A response begins with its length (4 bytes) and the correlation ID of its request (4).
		request, detached, err := l.answered(binary.BigEndian.Uint32(frame[4:]))
		if err == nil && request.request == kmsg.ApiVersions {
			frame, err = l.proxy.advertise(frame, request.version)
		}
		if err != nil {
			return err
		}
		switch {
		case request.fault == LoseAnswer:
			return nil
		case request.fault == HalfAnswer:
			_, err := l.client.Write(frame[:len(frame)/2])
			l.client.Close()
			return err
		case detached || !l.proxy.pass(l, ToClient):
			continue
		}
		if _, err := l.client.Write(frame); err != nil {
			return err
		}
	}
}

// answered takes the oldest request off the list, and returns it with l.detached. It fails if that
// request has another correlation ID.
func (l *link) answered(correlation uint32) (pending, bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pending) == 0 || l.pending[0].correlation != correlation {
		return pending{}, false, fmt.Errorf("fault proxy: answer %d, and the requests to be answered are %v",
			correlation, l.pending)
	}
	first := l.pending[0]
	l.pending = l.pending[1:]
	return first, l.detached, nil
}

// readFrame returns a frame with its length in front.
func readFrame(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n < 4 || n > maxFrame {
		return nil, fmt.Errorf("fault proxy: a frame of %d bytes", n)
	}
	frame := make([]byte, 4+n)
	copy(frame, size[:])
	_, err := io.ReadFull(r, frame[4:])
	return frame, err
}

func (l *link) reset() {
	reset(l.client)
	reset(l.broker)
}

// reset closes c with a TCP reset, so that the peer does not see EOF.
func reset(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only on a closed connection
	}
	c.Close()
}
