package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/tcp"
)

// socket dials for one Conn, and can close the connection at once. sarama's own Close waits for a
// pending request.
//
// It also performs the TLS handshake, which sarama would defer to the first request. A broker that
// accepts connections but never responds therefore costs only the dial timeout, and an untrusted
// certificate is reported as such. Without TLS, no handshake exposes such a broker: the caller's
// request would time out only after two requests of sarama's own had. The type silence prevents
// that by limiting the wait for the first response.
type socket struct {
	// timeout bounds the dial with its TLS handshake. answer bounds the wait for the first response.
	timeout, answer time.Duration
	tls             TLS
	network         tcp.Network
	logins          *logins
	// session collects the API versions, the throttling and the login state of this connection.
	session *session
	// ctx ends when the connection is cut, also while it is being dialled.
	ctx    context.Context
	cancel context.CancelFunc
	// dialed is closed when Dial returns.
	dialed chan struct{}
	mu     struct {
		sync.Mutex
		conn net.Conn
		// secured is conn, or TLS over it.
		secured net.Conn
	}
}

func newSocket(timeout, answer time.Duration, t TLS, state *session) *socket {
	s := &socket{timeout: timeout, answer: answer, tls: t, session: state, dialed: make(chan struct{})}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Dial implements proxy.Dialer. sarama calls it once, on a goroutine of its own. It waits first if
// the broker has just refused a login. The connection that sarama gets has two wrappers: a silence,
// which bounds the wait for the first response, and an inspector (inspector.go), which fills the
// session from the requests and responses that pass.
func (s *socket) Dial(network, addr string) (net.Conn, error) {
	defer close(s.dialed)
	if err := s.logins.awaitTurn(s.ctx, addr); err != nil {
		return nil, net.ErrClosed
	}

	ctx, cancel := context.WithTimeout(s.ctx, s.timeout)
	defer cancel()
	conn, err := tcp.OrSystem(s.network).Dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	secured := conn
	if s.tls.Enable {
		if secured, err = s.tls.handshake(ctx, conn, addr); err != nil {
			return nil, errors.Join(&handshakeError{err}, conn.Close())
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return nil, errors.Join(net.ErrClosed, conn.Close())
	}
	s.mu.conn, s.mu.secured = conn, secured
	w := &silence{Conn: secured}
	w.ends = time.AfterFunc(s.answer, func() {
		w.late.Store(true)
		s.cut()
	})
	return &inspector{Conn: w, ctx: s.ctx, session: s.session, timeout: s.answer}, nil
}

// silence wraps a connection, and closes it if the broker's first response does not begin within
// socket.answer, or by sarama's read deadline.
type silence struct {
	net.Conn
	// ends cuts the connection after socket.answer. The first byte of a response stops it.
	ends *time.Timer
	// answered is true once a byte has arrived. late is true if the first response came too late.
	answered, late atomic.Bool
}

// Read implements net.Conn.
func (w *silence) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	if n > 0 && !w.answered.Load() {
		w.answered.Store(true)
		w.ends.Stop()
	}
	// sarama's read deadline has passed, and the broker has never sent a byte.
	if err != nil && !w.answered.Load() && errors.Is(err, os.ErrDeadlineExceeded) {
		w.late.Store(true)
		_ = w.Conn.Close() // or sarama would send another request, and wait as long again
	}
	return n, w.because(err)
}

// Write implements net.Conn.
func (w *silence) Write(b []byte) (int, error) {
	n, err := w.Conn.Write(b)
	return n, w.because(err)
}

// SetReadDeadline implements net.Conn.
func (w *silence) SetReadDeadline(t time.Time) error { return w.because(w.Conn.SetReadDeadline(t)) }

// SetWriteDeadline implements net.Conn.
func (w *silence) SetWriteDeadline(t time.Time) error { return w.because(w.Conn.SetWriteDeadline(t)) }

// Close implements net.Conn.
func (w *silence) Close() error {
	w.ends.Stop()
	return w.Conn.Close()
}

// because replaces err with a timeout error if the connection was closed for a missing first
// response.
func (w *silence) because(err error) error {
	if err != nil && w.late.Load() {
		return os.ErrDeadlineExceeded
	}
	return err
}

// secured returns the dialled connection, with TLS on top if that is enabled.
func (s *socket) secured() net.Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.secured
}

// handshake performs the TLS handshake on conn, and returns the encrypted connection. The
// certificate files are read each time, so a renewed certificate takes effect without a restart.
func (t TLS) handshake(ctx context.Context, conn net.Conn, addr string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	cfg, err := t.config(host)
	if err != nil {
		return nil, err
	}
	secured := tls.Client(conn, cfg)
	return secured, secured.HandshakeContext(ctx)
}

// cut interrupts a dial in progress, and closes the connection if there is one.
func (s *socket) cut() {
	s.cancel()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.conn != nil {
		_ = s.mu.conn.Close() // a pending request fails with its own error
	}
}

// handshakeError is what went wrong in a TLS handshake.
type handshakeError struct{ err error }

func (e *handshakeError) Error() string { return "TLS handshake: " + e.err.Error() }
func (e *handshakeError) Unwrap() error { return e.err }
