package mydial

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/remote/mysql"
	"github.com/weirstream/weir/internal/remote/secret"
)

// tlsConfig returns nil for a connection without TLS. The driver adds the name of the host.
func tlsConfig(s *mysql.Settings) (*tls.Config, error) {
	if s.TLS == mysql.Disabled {
		return nil, nil
	}
	// Go verifies the chain and the host name together. All modes but VerifyIdentity turn both
	// checks off, and VerifyCA restores that of the chain with VerifyConnection.
	config := &tls.Config{InsecureSkipVerify: s.TLS != mysql.VerifyIdentity}

	if s.CAFile != "" {
		text, err := secret.ReadOnce(s.CAFile)
		if err != nil {
			return nil, fmt.Errorf("sslrootcert cannot be read: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, errors.New("sslrootcert has no certificate, expected a file in PEM")
		}
	}
	if s.CertFile != "" {
		chain, chainErr := secret.ReadOnce(s.CertFile)
		key, keyErr := secret.ReadOnce(s.KeyFile)
		pair, err := tls.X509KeyPair(chain, key)
		if err != nil {
			return nil, fmt.Errorf("sslcert and sslkey must be unencrypted files in PEM: %w", cmp.Or(chainErr, keyErr, err))
		}
		config.Certificates = []tls.Certificate{pair}
	}
	if s.TLS == mysql.VerifyCA {
		config.VerifyConnection = func(state tls.ConnectionState) error {
			return verifyChain(state.PeerCertificates, config.RootCAs)
		}
	}
	return config, nil
}

// verifyChain checks the server's certificate, but not its name.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, issuer := range chain[1:] {
		options.Intermediates.AddCert(issuer)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}
