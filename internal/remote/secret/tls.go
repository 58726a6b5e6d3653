package secret

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"sync"
)

// KeyPair returns the certificate and the private key in the two files of s. A rotation may replace
// one file before the other. Until the two match, the previous pair stays in use.
func KeyPair(s Source) *File[*tls.Certificate] {
	return newPEM(s, s.Stores.OpenKeystore, func(pem [][]byte) (*tls.Certificate, error) {
		return ParsePair(s.Paths, pem)
	})
}

// Authorities returns the certificate authorities in the file of s.
func Authorities(s Source) *File[*x509.CertPool] {
	return newPEM(s, s.Stores.OpenTruststore, func(pem [][]byte) (*x509.CertPool, error) {
		return ParseAuthorities(s.Paths[0], pem[0])
	})
}

// ClientTLS holds the files of a TLS client. The zero value trusts the system's authorities and
// has no certificate.
type ClientTLS struct {
	// Roots and Pair may be nil.
	Roots *File[*x509.CertPool]
	Pair  *File[*tls.Certificate]
}

// NewClientTLS returns the files that the keys ca, cert and key of a section name. Empty paths are
// left out, and stores may be nil.
func NewClientTLS(section, ca, cert, key string, stores *Stores) ClientTLS {
	var c ClientTLS
	if ca != "" {
		c.Roots = Authorities(Source{Setting: section + ".ca", Paths: []string{ca}, Stores: stores})
	}
	if cert != "" {
		setting := section + ".cert and " + section + ".key"
		c.Pair = KeyPair(Source{Setting: setting, Paths: []string{cert, key}, Stores: stores})
	}
	return c
}

// Config returns the configuration for one connection.
func (c ClientTLS) Config(serverName string) (*tls.Config, error) {
	m, err := c.current()
	if err != nil {
		return nil, err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: serverName}
	m.applyTo(config)
	return config, nil
}

// material is the parsed content of the files. A File returns the same pointer until its content
// changes, so == on two materials detects a rotation.
type material struct {
	roots *x509.CertPool
	pair  *tls.Certificate
}

func (c ClientTLS) current() (m material, err error) {
	if c.Roots != nil {
		if m.roots, err = c.Roots.Get(); err != nil {
			return m, err
		}
	}
	if c.Pair != nil {
		m.pair, err = c.Pair.Get()
	}
	return m, err
}

func (m material) applyTo(config *tls.Config) {
	if m.roots != nil {
		config.RootCAs = m.roots
	}
	if m.pair != nil {
		config.Certificates = []tls.Certificate{*m.pair}
	}
}

// Transport is an HTTP transport that follows the files of a ClientTLS. An http.Transport cannot
// change its authorities, so a change of the files replaces it.
type Transport struct {
	files ClientTLS
	base  *http.Transport
	mu    struct {
		sync.Mutex
		material material
		current  *http.Transport
	}
}

// Transport returns a transport with the settings of base and the current content of the files.
// base should have an IdleConnTimeout, which closes the connections that were busy at a change.
func (c ClientTLS) Transport(base *http.Transport) *Transport {
	t := &Transport{files: c, base: base}
	t.mu.current = base
	return t
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	m, err := t.files.current()
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close() // a RoundTripper must close the body
		}
		return nil, err
	}
	current, replaced := t.with(m)
	if replaced != nil {
		replaced.CloseIdleConnections()
	}
	return current.RoundTrip(r)
}

// with returns the transport for m, and the one that it replaces, if any.
func (t *Transport) with(m material) (current, replaced *http.Transport) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if m != t.mu.material {
		next := t.base.Clone()
		// Clone sets up HTTP/2 on base as a side effect, which may add h2 to its TLS protocols.
		// Clear those settings, so that the new transport makes its own.
		next.TLSClientConfig, next.TLSNextProto = &tls.Config{MinVersion: tls.VersionTLS12}, nil
		if own := t.base.TLSClientConfig; own != nil {
			next.TLSClientConfig = own.Clone()
			next.TLSClientConfig.NextProtos = nil
		}
		m.applyTo(next.TLSClientConfig)
		replaced, t.mu.current, t.mu.material = t.mu.current, next, m
	}
	return t.mu.current, replaced
}

// CloseIdleConnections closes the connections that carry no request.
func (t *Transport) CloseIdleConnections() {
	t.mu.Lock()
	current := t.mu.current
	t.mu.Unlock()
	current.CloseIdleConnections()
}
