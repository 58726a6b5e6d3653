package config

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/remote/secret"
)

// HTTP configures the server for probes, metrics and the API, and the commands that call it.
type HTTP struct {
	Listen    string  `key:"listen" default:"127.0.0.1:8470" flag:"http-listen" doc:"Address of probes, metrics and the API, host:port; off disables the server."`
	Token     string  `key:"token" secret:"true" doc:"Bearer token that every client must send to read keyed state or dead letters, take profiles, stop the job or remove an instance; 16 to 1024 ASCII characters without spaces. Without it these routes accept only requests from 127.0.0.1 or ::1 to a loopback address. Probes, metrics and status never need it."`
	ReadToken string  `key:"read_token" secret:"true" doc:"Bearer token that allows reading views from any address, and nothing else. It has the form of http.token, and must differ from it."`
	TLS       HTTPTLS `key:"tls"`

	// TokenFile follows token_file, and is nil without it.
	TokenFile *secret.Text
	// ReadTokenFile follows read_token_file, and is nil without it.
	ReadTokenFile *secret.Text
}

// HTTPTLS secures the HTTP server. The server uses Cert and Key; clients use all but Key.
type HTTPTLS struct {
	Cert       string `key:"cert" doc:"PEM file with the server's certificate chain. With it the port serves only HTTPS, for probes and metrics too. The certificate and key are reloaded when their files change."`
	Key        string `key:"key" doc:"PEM file with the private key of http.tls.cert."`
	CA         string `key:"ca" doc:"PEM file with the certificate authorities that weir commands trust when they call an instance; the system's if empty. The commands also trust http.tls.cert itself."`
	ServerName string `key:"server_name" doc:"Name that weir commands expect in the server's certificate. If empty, it is the host of the address or, for a loopback address, the first name in http.tls.cert."`
}

// Limits of the length of http.token, in bytes.
const (
	minToken = 16
	maxToken = 1024
)

// validateHTTP checks the address, the tokens and the TLS files of the section http.
func (c *Config) validateHTTP(check checker) {
	h := c.HTTP
	if h.Listen != "off" {
		_, port, err := net.SplitHostPort(h.Listen)
		_, bad := strconv.ParseUint(port, 10, 16)
		check(err == nil && bad == nil, "http.listen", "%q is no address, expected host:port or off", h.Listen)
	}
	// An empty token file must not silently leave the server without a token.
	if c.origins["http.token"].Layer != "default" {
		err := CheckToken(h.Token)
		check(err == nil, "http.token", "%v", err)
	}
	if c.origins["http.read_token"].Layer != "default" {
		err := CheckToken(h.ReadToken)
		check(err == nil, "http.read_token", "%v", err)
		check(err != nil || h.ReadToken != h.Token, "http.read_token", "must differ from http.token, which allows everything")
	}
	check(h.TLS.Cert != "" || h.TLS == HTTPTLS{}, "http.tls.cert",
		"is missing, expected the server's certificate when other keys of http.tls are set")
	check(h.TLS.Key != "" || h.TLS.Cert == "", "http.tls.key", "is missing, expected the private key of http.tls.cert")
	TLS{CA: h.TLS.CA, Cert: h.TLS.Cert, Key: h.TLS.Key}.validateFiles("http.tls", nil, check)
}

// CheckToken returns an error if token is not valid as http.token. The error never quotes the token.
func CheckToken(token string) error {
	if len(token) < minToken || len(token) > maxToken {
		return fmt.Errorf("must have %d to %d characters; generate one with openssl rand -hex 32", minToken, maxToken)
	}
	if strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return errors.New("must be one line of printable ASCII characters, without spaces")
	}
	return nil
}

// ReadToken returns the token in a file, without the line break at its end.
func ReadToken(file string) (string, error) {
	content, err := secret.ReadOnce(file)
	if err != nil {
		return "", err
	}
	token := secret.Trim(content)
	if err := CheckToken(token); err != nil {
		return "", fmt.Errorf("the token in %s %w", file, err)
	}
	return token, nil
}

// ClientConfig returns the TLS configuration for calling an instance, or nil if t is empty.
// loopback says that the instance is called at a loopback address, which certificates rarely name.
func (t HTTPTLS) ClientConfig(loopback bool) (*tls.Config, error) {
	if t == (HTTPTLS{}) {
		return nil, nil
	}
	roots, err := trustedRoots(t.CA)
	if err != nil {
		return nil, err
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, ServerName: t.ServerName}
	if t.Cert == "" {
		return c, nil
	}
	own, err := readLeaf(t.Cert)
	if err != nil {
		return nil, fmt.Errorf("http.tls.cert: %w", err)
	}
	roots.AddCert(own)
	if loopback && c.ServerName == "" {
		c.ServerName = firstName(own)
	}
	return c, nil
}

// trustedRoots returns the authorities in file, or those of the system if file is empty.
func trustedRoots(file string) (*x509.CertPool, error) {
	if file == "" {
		return x509.SystemCertPool()
	}
	return secret.Authorities(secret.Source{Setting: "the CA file", Paths: []string{file}}).Get()
}

// readLeaf returns the first certificate in a PEM file.
func readLeaf(file string) (*x509.Certificate, error) {
	content, err := secret.Read(file)
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			return x509.ParseCertificate(block.Bytes)
		}
	}
	return nil, fmt.Errorf("%s contains no PEM certificate", file)
}

// firstName returns a name for which cert is valid, or "" if it has none.
func firstName(cert *x509.Certificate) string {
	switch {
	case len(cert.DNSNames) > 0:
		return cert.DNSNames[0]
	case len(cert.IPAddresses) > 0:
		return cert.IPAddresses[0].String()
	}
	return ""
}
