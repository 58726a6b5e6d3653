package kafkatest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// awaitListeners returns when every broker has accepted each kind of connection.
//
// An open port does not mean that a listener is ready. The JVM loads the code for TLS and for each
// SASL mechanism during its first handshake, which takes seconds on a busy machine. A broker also
// learns SCRAM credentials only after the controller has acknowledged them.
func (s *SecureCluster) awaitListeners() {
	s.t.Helper()
	encrypt := kgo.DialTLSConfig(s.clientTLS())
	password := kgo.SASL(plain.Auth{User: User, Pass: Password}.AsMechanism())

	s.awaitListener("TLS", s.TLS, encrypt)
	s.awaitListener("mutual TLS", s.MutualTLS, encrypt)
	s.awaitListener("PLAIN", s.Login, password)
	s.awaitListener("PLAIN over TLS", s.LoginTLS, encrypt, password)
	s.awaitListener("OAUTHBEARER", s.Login, kgo.SASL(oauth.Auth{Token: unsignedToken(User)}.AsMechanism()))
	for _, name := range []string{User, Guest} {
		login := scram.Auth{User: name, Pass: Password}
		s.awaitListener("SCRAM-SHA-256 as "+name, s.Login, kgo.SASL(login.AsSha256Mechanism()))
		s.awaitListener("SCRAM-SHA-512 as "+name, s.Login, kgo.SASL(login.AsSha512Mechanism()))
	}
}

// awaitListener returns when each address has answered a client with the given options.
func (s *SecureCluster) awaitListener(kind string, addresses []string, opts ...kgo.Opt) {
	s.t.Helper()
	for _, address := range addresses {
		s.Until(kind+" at "+address, func(ctx context.Context) error {
			client := s.open(append([]kgo.Opt{kgo.SeedBrokers(address)}, opts...)...)
			defer client.Close()
			return client.Ping(ctx)
		})
	}
}

// clientTLS returns the settings of a client that trusts the brokers and has a certificate.
func (s *SecureCluster) clientTLS() *tls.Config {
	s.t.Helper()
	pair, err := tls.LoadX509KeyPair(s.ClientCert, s.ClientKey)
	if err != nil {
		s.t.Fatal(err)
	}

	config := s.trusting(s.CA)
	config.Certificates = []tls.Certificate{pair}
	return config
}

// trusting returns the settings of a client that trusts the authority in a PEM file.
func (s *SecureCluster) trusting(file string) *tls.Config {
	s.t.Helper()
	authority, err := os.ReadFile(file)
	if err != nil {
		s.t.Fatal(err)
	}

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return &tls.Config{RootCAs: roots, ServerName: "localhost"}
}
