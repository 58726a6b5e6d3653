package service

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/weirstream/weir/internal/textfile"
)

const (
	maxPEMBytes         = 1 << 20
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
	return (&net.Dialer{Timeout: e.Timeout}).DialContext(ctx, network, address)
}

func (e Endpoint) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	config, err := e.TLS.load()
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

func (t TLS) load() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName}
	if t.CAFile != "" {
		pem, err := readFile(t.CAFile, maxPEMBytes)
		if err != nil {
			return nil, fmt.Errorf("tls.ca: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("tls.ca: %s has no PEM certificate", t.CAFile)
		}
	}
	if t.CertFile != "" {
		pair, err := t.loadPair()
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

func (t TLS) loadPair() (tls.Certificate, error) {
	cert, err := readFile(t.CertFile, maxPEMBytes)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("tls.cert: %w", err)
	}
	key, err := readFile(t.KeyFile, maxPEMBytes)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("tls.key: %w", err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return pair, fmt.Errorf("tls.cert and tls.key: %w", err)
	}
	return pair, nil
}

// readFile reads a regular file. Opening a pipe could block without a limit.
func readFile(name string, limit int) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	data, err := textfile.Read(name, int64(limit))
	if err == nil && len(data) > limit {
		return nil, fmt.Errorf("%s is larger than %d KiB", name, limit>>10)
	}
	return data, err
}

// refusedTLS reports whether one side has refused the other's certificate or protocol. With TLS 1.3,
// the refusal of a client certificate arrives after the handshake.
func refusedTLS(err error) bool {
	var (
		certificate *tls.CertificateVerificationError
		notTLS      tls.RecordHeaderError
		op          *net.OpError
	)
	return errors.As(err, &certificate) || errors.As(err, &notTLS) || errors.As(err, &op) && op.Op == "remote error"
}
