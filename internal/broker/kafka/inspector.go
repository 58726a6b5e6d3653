package kafka

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
)

// inspector is the connection that sarama writes requests to and reads responses from. sarama
// lowers each request to a version that the broker supports, but exposes nothing of what it learns.
// The inspector reads that from the passing frames, and stores it in a session: the broker's API
// versions, its throttle time, and when to log in again. It also corrects four things:
//
//   - It refuses a request that sarama has lowered below the oldest safe version.
//   - It takes over the wait for a throttle, which in sarama nothing can interrupt.
//   - It shortens the SASL session lifetime, of which sarama would use up to 95%.
//   - It renews the password before each login, which sarama takes from a fixed configuration.
//
// sarama writes each request with one call, and Weir makes only synchronous calls to sarama. So a
// response always belongs to the last request written.
type inspector struct {
	net.Conn
	// ctx ends when the connection is cut.
	ctx     context.Context
	session *session
	// timeout bounds a write.
	timeout time.Duration
	// last is the type of the last request written, or nil.
	last atomic.Pointer[requestHeader]
	// head is the inspected part of the current response that sarama has not read yet. rest is the
	// number of bytes after it. Both belong to the reading goroutine.
	head []byte
	rest int64
}

// requestHeader is the type of a request.
type requestHeader struct {
	api     API
	version int16
}

// headerOf returns the type of a request, or nil if frame is too short to be one. A request starts
// with its length (4 bytes), its API key (2) and its version (2).
func headerOf(frame []byte) *requestHeader {
	if len(frame) < 8 {
		return nil
	}
	//nolint:gosec // both are int16
	return &requestHeader{API(binary.BigEndian.Uint16(frame[4:])), int16(binary.BigEndian.Uint16(frame[6:]))}
}

const (
	// inspectedBytes limits the part of a response that is inspected.
	inspectedBytes = 64 << 10
	// responseHeader is the size of a response's length and correlation ID.
	responseHeader = 8
)

// readHead reads the start of a response, with its length. rest is the number of bytes that follow.
func readHead(conn io.Reader) (head []byte, rest int64, err error) {
	var prefix [4]byte
	if _, err := io.ReadFull(conn, prefix[:]); err != nil {
		return nil, 0, err
	}
	size := int64(binary.BigEndian.Uint32(prefix[:]))
	head = make([]byte, 4+min(size, inspectedBytes))
	copy(head, prefix[:])
	_, err = io.ReadFull(conn, head[4:])
	return head, size - int64(len(head)-4), err
}

// Write implements net.Conn. Before it passes a request on, it checks its version, waits out a
// throttle, and renews the password if the request begins a login.
func (in *inspector) Write(frame []byte) (int, error) {
	h := headerOf(frame)
	if h == nil {
		return in.Conn.Write(frame)
	}
	if err := in.session.check(h.api, h.version); err != nil {
		return 0, err
	}
	if in.session.throttled() {
		if in.session.awaitThrottle(in.ctx) != nil {
			return 0, net.ErrClosed
		}
		if err := in.SetWriteDeadline(time.Now().Add(in.timeout)); err != nil {
			return 0, err
		}
	}
	if h.api == APISaslHandshake {
		in.session.beforeLogin()
	}
	in.last.Store(h)
	return in.Conn.Write(frame)
}

// Read implements net.Conn. It never reads beyond the end of a response.
func (in *inspector) Read(p []byte) (int, error) {
	if len(in.head) == 0 && in.rest == 0 {
		if err := in.nextResponse(); err != nil {
			return 0, err
		}
	}
	if len(in.head) > 0 {
		n := copy(p, in.head)
		in.head = in.head[n:]
		return n, nil
	}
	n, err := in.Conn.Read(p[:min(int64(len(p)), in.rest)])
	in.rest -= int64(n)
	return n, err
}

// nextResponse reads and inspects the start of a response.
func (in *inspector) nextResponse() error {
	head, rest, err := readHead(in.Conn)
	if err != nil {
		return err
	}
	if h := in.last.Load(); h != nil && len(head) > responseHeader {
		in.inspect(*h, head[responseHeader:])
	}
	in.head, in.rest = head, rest
	return nil
}

// inspect stores in the session what a response tells: the API versions, a refused login, the
// lifetime of the SASL session, or a throttle time. response starts after the correlation ID.
//
// It changes two fields before sarama reads them. The session lifetime becomes the time after which
// Weir wants a renewal. The throttle time becomes zero, so that sarama does not wait too.
func (in *inspector) inspect(h requestHeader, response []byte) {
	switch h.api {
	case APIVersions:
		if versions, ok := wire.ParseVersions(response, h.version); ok {
			in.session.versions.Store(&versions)
		}
	case APISaslAuthenticate:
		if refusal := refusalIn(response, h.version); refusal != nil {
			in.session.refusal.Store(refusal)
		} else if at, ok := wire.SessionLifetimeAt(response, h.version); ok {
			const longest = 365 * 24 * 3600 * 1000 // in milliseconds; more could overflow a time.Duration
			lifetime := time.Duration(min(binary.BigEndian.Uint64(response[at:]), longest)) * time.Millisecond
			//nolint:gosec // not negative
			binary.BigEndian.PutUint64(response[at:], uint64(in.session.authenticated(lifetime).Milliseconds()))
		}
	default:
		if field := throttleField(h, response); field != nil {
			//nolint:gosec // an int32
			in.session.throttle(h.api, time.Duration(int32(binary.BigEndian.Uint32(field)))*time.Millisecond)
			clear(field)
		}
	}
}

// throttleField returns the bytes of throttle_time_ms in a response, or nil if the response does
// not begin with that field. After nil, sarama itself honors a throttle time that it finds.
func throttleField(h requestHeader, response []byte) []byte {
	info, known := apis[h.api]
	if !known || h.version < info.throttle {
		return nil
	}
	if h.version >= info.flexible {
		// In a flexible version, the header ends with the number of its tagged fields. Kafka
		// defines none so far, so a response that has any is left to sarama.
		if response[0] != 0 {
			return nil
		}
		response = response[1:]
	}
	if len(response) < 4 {
		return nil
	}
	return response[:4]
}
