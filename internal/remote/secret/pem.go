package secret

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
)

// ParsePair returns a certificate with its private key. paths and pem name and hold two files: that
// of the certificate, and that of the key.
func ParsePair(paths []string, pem [][]byte) (*tls.Certificate, error) {
	pair, err := tls.X509KeyPair(pem[0], pem[1])
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", Name(paths[0]), Name(paths[1]), err)
	}
	return &pair, nil
}

// ParseAuthorities returns the certificates in the content of the file at path.
func ParseAuthorities(path string, pem []byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s has no PEM certificate", Name(path))
	}
	return pool, nil
}
