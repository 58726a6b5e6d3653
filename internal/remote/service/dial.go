package service

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/base/tcp"
)

const (
	maxReplyHeaderBytes = 64 << 10
	// writeBufferBytes lets a call of ordinary size leave in one write.
	writeBufferBytes = 64 << 10
	idleTimeout      = 90 * time.Second
)

// newTransport returns an HTTP/1.1 transport that uses no proxy and no compression.
func newTransport(e Endpoint, conns int) *http.Transport {
	return &http.Transport{
		DialContext:            e.dial,
		DialTLSContext:         e.dialTLS,
		DisableCompression:     true,
		MaxIdleConnsPerHost:    max(conns, 1),
		IdleConnTimeout:        idleTimeout,
		MaxResponseHeaderBytes: maxReplyHeaderBytes,
		WriteBufferSize:        writeBufferBytes,
	}
}

// Reach opens a connection to the service and closes it without a request.
func (e Endpoint) Reach(ctx context.Context) error {
	u, err := e.target()
	if err != nil {
		return err
	}
	dial, port := e.dial, "80"
	if u.Scheme == "https" {
		dial, port = e.dialTLS, "443"
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port)))
	if err == nil {
		_ = conn.Close() // the service was reached
	}
	return err
}

// dial needs its own timeout, because net/http lets a dial outlive the request that started it.
func (e Endpoint) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if e.Socket != "" {
		network, address = "unix", e.Socket
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(e.Timeout, DefaultTimeout))
	defer cancel()
	return tcp.OrSystem(e.Network).Dial(ctx, network, address)
}

// dialTLS connects and makes the TLS handshake with the current content of the certificate files.
// An unusable file is returned as an *Error, which request.classify passes on.
func (e Endpoint) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	config, err := e.Watched().files.tls.Config(e.TLS.ServerName)
	if err != nil {
		return nil, &Error{Kind: Misconfigured, Cause: err}
	}
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(address)
	}
	ctx, cancel := context.WithTimeout(ctx, e.Timeout)
	defer cancel()
	plain, err := e.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = plain.Close()
		return nil, err
	}
	return conn, nil
}

// refusedTLS reports whether one side has refused the other's certificate or protocol. With TLS
// 1.3, the refusal of a client certificate arrives after the handshake. Package tls reports an
// alert from the server as a net.OpError whose Op is "remote error".
func refusedTLS(err error) bool {
	var (
		certificate *tls.CertificateVerificationError
		notTLS      tls.RecordHeaderError
		op          *net.OpError
	)
	return errors.As(err, &certificate) || errors.As(err, &notTLS) || errors.As(err, &op) && op.Op == "remote error"
}
