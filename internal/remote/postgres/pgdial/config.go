package pgdial

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/internal/remote/secret"
)

// configOf returns the driver's settings for a URL. Its errors have no secret.
func configOf(url postgres.URL) (*pgconn.Config, error) {
	text := url.Reveal()
	if text == "" { // the driver would connect to a default server
		return nil, errors.New("postgres.url is missing, because the pipeline was compiled without its secrets")
	}

	certificates, err := certificatesWithDERKey(url)
	if err != nil {
		return nil, err
	}
	// The driver cannot read a key in DER. Empty values keep it from trying, and the certificate is
	// added to its TLS settings below.
	if certificates != nil {
		text += "&sslcert=&sslkey="
	}

	config, err := pgconn.ParseConfig(text)
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, unreadable(file)
	} else if err != nil { // its text may quote the password
		return nil, errors.New("postgres.url is invalid; " +
			"check its port, its parameters, its certificates and the PG variables")
	}

	for _, attempt := range slices.Concat(attemptsByHost(config)...) {
		if attempt.TLSConfig != nil && certificates != nil {
			attempt.TLSConfig.Certificates = certificates
		}
	}
	// Weir implements these JDBC parameters itself. The driver would send them to the server as
	// settings.
	for _, name := range []string{postgres.ServerType, postgres.LoadBalance, postgres.LoginTimeout, postgres.ReadOnly} {
		delete(config.RuntimeParams, name)
	}
	if url.Parameter(postgres.LoadBalance) == "true" {
		shuffleHosts(config)
	}
	return config, nil
}

func unreadable(err error) error {
	return fmt.Errorf("postgres.url names a file that cannot be read: %w", secret.HidePath(err))
}

// certificatesWithDERKey loads the client's certificate if its key is in the binary format of the
// JDBC driver. Otherwise it returns nil, because the Go driver reads PEM itself.
func certificatesWithDERKey(url postgres.URL) ([]tls.Certificate, error) {
	keyFile := url.Parameter("sslkey")
	// There is no client key, or the connection will not use it.
	if keyFile == "" || url.Parameter("sslmode") == "disable" || url.Parameter("sslcertmode") == "disable" {
		return nil, nil
	}

	key, err := os.ReadFile(keyFile)
	if err != nil {
		return nil, unreadable(err)
	}
	if block, _ := pem.Decode(key); block != nil {
		return nil, nil
	}

	chainFile := url.Parameter("sslcert")
	chain, err := secret.ReadOnce(chainFile)
	if err != nil && chainFile != "" {
		return nil, unreadable(err)
	}

	pair, err := tls.X509KeyPair(chain, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	if err != nil {
		return nil, fmt.Errorf("postgres.url needs an sslcert in PEM, and its sslkey in PEM or unencrypted DER; "+
			"convert other formats with openssl: %w", err)
	}
	return []tls.Certificate{pair}, nil
}
