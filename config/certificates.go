package config

import (
	"encoding/pem"
	"errors"
	"strings"

	"github.com/weirstream/weir/internal/remote/secret"
)

// validateFiles checks each file of a TLS section separately, so that all errors are reported
// together.
func (t TLS) validateFiles(section string, check checker) {
	validatePEM(check, section+".ca", t.CA, "certificate", hasCertificate)
	cert := validatePEM(check, section+".cert", t.Cert, "certificate", hasCertificate)
	key := validatePEM(check, section+".key", t.Key, "private key", hasPrivateKey)
	if cert != nil && key != nil {
		_, err := secret.ParsePair([]string{t.Cert, t.Key}, [][]byte{cert, key})
		check(err == nil, section+".cert", "does not match %s.key: %v", section, errors.Unwrap(err))
	}
}

// validatePEM returns the content of the file at path, or nil if path is empty or the file is
// invalid.
func validatePEM(check checker, key, path, what string, has func([]byte) bool) []byte {
	if path == "" {
		return nil
	}
	content, err := secret.Read(path)
	if err != nil {
		check(false, key, "cannot be read: %v", err)
		return nil
	}
	if !has(content) {
		check(false, key, "%s has no %s, expected PEM", secret.Name(path), what)
		return nil
	}
	return content
}

func hasCertificate(content []byte) bool {
	_, err := secret.ParseAuthorities("", content)
	return err == nil
}

// hasPrivateKey says whether content has a block of a kind in which tls.X509KeyPair looks for the key.
func hasPrivateKey(content []byte) bool {
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "PRIVATE KEY" || strings.HasSuffix(block.Type, " PRIVATE KEY") {
			return true
		}
	}
	return false
}
