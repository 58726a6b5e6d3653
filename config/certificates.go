package config

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"
)

// maxPEM bounds a file of certificates, in bytes: all authorities of an operating system are a quarter of that.
const maxPEM = 1 << 20

var errNoFile = errors.New("not a regular file")

func readPEM(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s: %w", path, errNoFile)
	case info.Size() > maxPEM:
		return nil, fmt.Errorf("%s has %d bytes, at most %d are read", path, info.Size(), maxPEM)
	}
	return os.ReadFile(path)
}

// validateFiles reads the files of a section, each for itself, so that all at fault are told of with all the rest.
func (t TLS) validateFiles(section string, check checker) {
	validatePEM(check, section+".ca", t.CA, "certificate", hasCertificate)
	cert := validatePEM(check, section+".cert", t.Cert, "certificate", hasCertificate)
	key := validatePEM(check, section+".key", t.Key, "private key", hasPrivateKey)
	if cert != nil && key != nil {
		_, err := tls.X509KeyPair(cert, key)
		check(err == nil, section+".cert", "does not match %s.key: %v", section, err)
	}
}

// validatePEM returns the content of a file that is named, and nil where it is at fault.
func validatePEM(check checker, key, path, what string, has func([]byte) bool) []byte {
	if path == "" {
		return nil
	}
	content, err := readPEM(path)
	if err != nil {
		check(false, key, "cannot be read: %v", err)
		return nil
	}
	if !has(content) {
		check(false, key, "%s has no %s, expected PEM", path, what)
		return nil
	}
	return content
}

func hasCertificate(content []byte) bool { return x509.NewCertPool().AppendCertsFromPEM(content) }

// hasPrivateKey says whether content has a block of a kind in which tls.X509KeyPair looks for the key.
func hasPrivateKey(content []byte) bool {
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "PRIVATE KEY" || strings.HasSuffix(block.Type, " PRIVATE KEY") {
			return true
		}
	}
	return false
}
