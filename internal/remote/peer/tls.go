package peer

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"

	"github.com/weirstream/weir/internal/remote/secret"
)

// DefaultRole is the name that certificates must carry where no other is set.
const DefaultRole = "weir"

// TLS says where the certificates are. Files are in PEM and are read again when they change.
type TLS struct {
	// Cert and Key are this instance's, CA holds the authorities that sign the peers'.
	Cert, Key, CA string
	// Role is the DNS name that the certificate of each peer must carry; DefaultRole where empty.
	Role string
}

var errNoCertificate = errors.New("it has no certificate")

// certificates holds the configuration of both ends of a connection.
type certificates struct{ files *secret.File[*tls.Config] }

func newCertificates(t TLS, logger *slog.Logger) (*certificates, error) {
	t.Role = orDefault(t.Role, DefaultRole)
	files := secret.New(secret.Source{Setting: "cluster.tls", Paths: []string{t.CA, t.Cert, t.Key}, Logger: logger},
		t.parse)
	return &certificates{files}, files.Check()
}

// current returns the last good configuration: a certificate that is being replaced must not end
// the job.
func (c *certificates) current() *tls.Config {
	config, _ := c.files.Get() // newCertificates has loaded one
	return config
}

// parse makes a configuration that serves both ends: each verifies the other's chain and name. pem
// has the contents of the files CA, Cert and Key, in that order.
func (t TLS) parse(pem [][]byte) (*tls.Config, error) {
	pool, err := secret.ParseAuthorities(t.CA, pem[0])
	if err != nil {
		return nil, err
	}
	pair, err := secret.ParsePair([]string{t.Cert, t.Key}, pem[1:])
	if err != nil {
		return nil, err
	}
	if err := pair.Leaf.VerifyHostname(t.Role); err != nil {
		return nil, fmt.Errorf("certificate %s for peers must have the DNS name %q, the role: %w", t.Cert, t.Role, err)
	}
	return t.config(*pair, pool), nil
}

// config returns the settings for mutual TLS. ServerName makes only the dialer check the role, so
// VerifyConnection checks it on the accepting side too.
func (t TLS) config(pair tls.Certificate, pool *x509.CertPool) *tls.Config {
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{pair},
		RootCAs:      pool,
		ClientCAs:    pool,
		ClientAuth:   tls.RequireAndVerifyClientCert,
		// The dialer verifies the role in place of the host name.
		ServerName: t.Role,
		// A resumed session would skip verification against the current CAs.
		SessionTicketsDisabled: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 {
				return errNoCertificate
			}
			if err := s.PeerCertificates[0].VerifyHostname(t.Role); err != nil {
				return fmt.Errorf("the certificate lacks the role %q: %w", t.Role, err)
			}
			return nil
		},
	}
}
