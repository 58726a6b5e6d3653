package javastore

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"software.sslmate.com/src/go-pkcs12"
)

// pkcs12Authorities implements Authorities for PKCS12. One file may serve as both truststore and
// keystore. The library does not read that as a truststore, so it is then read as a keystore.
func pkcs12Authorities(content []byte, password string) (text []byte, err error) {
	certificates, err := pkcs12.DecodeTrustStore(content, password)
	if err != nil {
		certificates = trustedInKeystore(content, password)
	}
	if err != nil && certificates == nil {
		return nil, describe(err, "a truststore of keytool")
	}

	for _, certificate := range certificates {
		text = appendCertificate(text, certificate.Raw)
	}
	return text, nil
}

// trustedInKeystore returns the certificates that Java trusts if a keystore is used as a
// truststore. It returns nil unless content is a keystore.
//
// Java does not trust an issuer that is only part of the key's certificate chain. The library
// returns all certificates in one list, where an issuer that also has a trusted entry of its own
// appears twice. Removing one copy of each issuer in the chain therefore leaves the trusted ones.
func trustedInKeystore(content []byte, password string) []*x509.Certificate {
	key, certificates, err := decodeKeystore(content, password)
	if err != nil {
		return nil
	}

	chain := chainOf(key, certificates)
	for _, issuer := range chain[min(1, len(chain)):] {
		i := slices.IndexFunc(certificates, issuer.Equal)
		certificates = slices.Delete(certificates, i, i+1)
	}
	return certificates
}

// pkcs12Pair implements Pair for PKCS12.
func pkcs12Pair(content []byte, password string) ([]byte, error) {
	key, certificates, err := decodeKeystore(content, password)
	if err != nil {
		return nil, describe(err, "a keystore with one key and one password")
	}
	pkcs8, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}

	text := encodeKey(pkcs8)
	for _, certificate := range chainOf(key, certificates) {
		text = appendCertificate(text, certificate.Raw)
	}
	return text, nil
}

func decodeKeystore(content []byte, password string) (crypto.Signer, []*x509.Certificate, error) {
	key, first, others, err := pkcs12.DecodeChain(content, password)
	if err != nil {
		return nil, nil, err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, nil, errors.New("the key cannot sign")
	}
	return signer, slices.Insert(others, 0, first), nil
}

// chainOf returns the certificate of key, followed by its issuers. A store has its certificates in any
// order, and mixes them with trusted ones.
func chainOf(key crypto.Signer, certificates []*x509.Certificate) (chain []*x509.Certificate) {
	rest := slices.Clone(certificates)
	next := slices.IndexFunc(rest, func(c *x509.Certificate) bool {
		public, ok := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
		return ok && public.Equal(key.Public())
	})

	for next >= 0 {
		last := rest[next]
		chain = append(chain, last)
		rest = slices.DeleteFunc(rest, last.Equal)
		next = slices.IndexFunc(rest, func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, last.RawIssuer) })
	}
	return chain
}

func describe(err error, expected string) error {
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return ErrPassword
	}
	return fmt.Errorf("expected PEM or %s (%w)", expected, err)
}
