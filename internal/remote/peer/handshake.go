package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"
)

var errTLS = errors.New("TLS handshake")

func (n *Node) hello(kind string, attempt int64) Hello {
	return Hello{
		Version: Version, Job: n.opts.Job, Instance: n.opts.Instance, Address: n.opts.Advertise,
		Process: n.process, Kind: kind, Machine: n.opts.Machine,
		Build: n.opts.Build, Pipeline: n.opts.Pipeline, Attempt: attempt, Level: level,
	}
}

// greet is the accepting side of a handshake. It sends any *RefusedError to the dialer. On success
// it returns the connection and the handler for its kind.
func (n *Node) greet(ctx context.Context, pending *handshake, raw net.Conn) (*Conn, func(*Conn), error) {
	if err := raw.SetDeadline(time.Now().Add(n.opts.HandshakeTimeout)); err != nil {
		return nil, nil, err
	}
	secured, err := n.secure(ctx, raw, tls.Server)
	if err != nil {
		return nil, nil, err
	}
	hello, err := readHello(secured)
	if err == nil {
		err = n.judge(hello, raw)
	}
	handler := n.handler(hello.Kind)
	if err == nil && handler == nil {
		err = refuse(ReasonKind, "instance %q does not serve connections of kind %q now", n.opts.Instance, hello.Kind)
	}
	conn := n.conn(secured, raw, hello)
	conn.closed = func() { n.callers.closed(conn) }
	if err == nil {
		err = n.callers.admit(pending, conn, hello)
	}
	if err := errors.Join(err, n.reply(secured, hello, err)); err != nil {
		_ = conn.Close()
		return nil, nil, err
	}
	return conn, handler, nil
}

// reply answers a caller's hello. It sends this node's hello if err is nil, and the refusal if err
// is a *RefusedError. After any other error, such as an unreadable hello, it sends nothing. Having
// sent an answer, it lifts the deadline of the handshake.
func (n *Node) reply(conn net.Conn, hello Hello, err error) error {
	own := n.hello(hello.Kind, 0)
	a := answer{Hello: &own}
	if err != nil {
		a.Hello = nil
		if !errors.As(err, &a.Refused) {
			return nil
		}
	}
	frame, err := encode(a)
	if err != nil {
		return err
	}
	if _, err := conn.Write(frame); err != nil {
		return fmt.Errorf("answer to a hello: %w", err)
	}
	return conn.SetDeadline(time.Time{})
}

// judge returns an error if the peer's hello is unacceptable. decode has already checked its
// version. The peer must belong to the same job, and have at least minLevel and another instance
// ID. With the same ID, it is either this very process or a duplicate instance.
func (n *Node) judge(hello Hello, raw net.Conn) error {
	switch {
	case hello.Job != n.opts.Job:
		return refuse(ReasonJob, "instance %q at %s belongs to job %q, instance %q at %s to job %q: "+
			"an address is wrong in one of their lists of peers",
			hello.Instance, hello.Address, hello.Job, n.opts.Instance, n.opts.Advertise, n.opts.Job)
	case hello.Level < minLevel:
		return refuse(ReasonVersion, "%s", TooOld(hello.Instance))
	case hello.Instance != n.opts.Instance:
		return nil
	case hello.Process == n.process:
		return refuse(ReasonSelf, "instance %q has called itself at %s", hello.Instance, hello.Address)
	}
	other := hello.Address
	// If both advertise the same address, only the remote address shows where the duplicate is.
	if other == n.opts.Advertise {
		other = raw.RemoteAddr().String()
	}
	return refuse(ReasonDuplicate, "instance id %q is in use at %s and at %s: give each instance an id of its own",
		n.opts.Instance, n.opts.Advertise, other)
}

// secure performs the TLS handshake, if TLS is configured. end is tls.Client or tls.Server.
func (n *Node) secure(ctx context.Context, conn net.Conn, end func(net.Conn, *tls.Config) *tls.Conn) (net.Conn, error) {
	if n.certs == nil {
		return conn, nil
	}
	secured := end(conn, n.certs.current())
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", errTLS, err)
	}
	return secured, nil
}

// Dial connects to the instance at addr and performs the handshake. If either side rejects the
// connection, the error is a *RefusedError. The caller must close the connection. attempt is the
// number of the job's attempt that a connection of KindExchange belongs to, and 0 for other kinds.
func (n *Node) Dial(ctx context.Context, addr, kind string, attempt int64) (*Conn, error) {
	if err := n.opts.mayUse(addr); err != nil {
		return nil, err
	}
	dialing, cancel := context.WithTimeout(ctx, n.opts.DialTimeout)
	defer cancel()
	raw, err := n.opts.Network.Dial(dialing, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("peer %s: %w", addr, err)
	}
	conn, err := n.introduce(ctx, raw, n.hello(kind, attempt))
	if err != nil {
		_ = raw.Close()
		return nil, fmt.Errorf("peer %s: %w", addr, err)
	}
	return conn, nil
}

// introduce is the caller's side of a handshake.
func (n *Node) introduce(ctx context.Context, raw net.Conn, own Hello) (*Conn, error) {
	if err := raw.SetDeadline(time.Now().Add(n.opts.HandshakeTimeout)); err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	defer stop()
	secured, err := n.secure(ctx, raw, tls.Client)
	if err != nil {
		return nil, err
	}
	frame, err := encode(own)
	if err != nil {
		return nil, err
	}
	if _, err := secured.Write(frame); err != nil {
		return nil, fmt.Errorf("hello: %w", err)
	}
	hello, err := readAnswer(secured)
	if err == nil {
		err = n.judge(hello, raw)
	}
	if err != nil {
		return nil, err
	}
	// stop fails if ctx has ended, and then raw is being closed.
	if !stop() {
		return nil, ctx.Err()
	}
	return n.conn(secured, raw, hello), secured.SetDeadline(time.Time{})
}

// conn wraps a connection and its peer's hello in a Conn.
func (n *Node) conn(secured, raw net.Conn, peer Hello) *Conn {
	return &Conn{Conn: secured, raw: raw, peer: peer, closed: func() {}, refused: func(err error) { n.tell(raw, "", err) }}
}
