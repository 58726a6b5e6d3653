// Package javastore converts Java's truststores and keystores, in the formats JKS and PKCS12, to PEM.
// The content decides the format, because keytool writes PKCS12 also into a file that ends in .jks.
package javastore

import (
	"bytes"
	"encoding/pem"
	"errors"
)

// These errors say which password to check. Neither format can tell a wrong password from damage.
var (
	ErrPassword    = errors.New("the password is wrong, or the store is damaged")
	ErrKeyPassword = errors.New("the password of the key is wrong")
)

// Is reports whether content begins like a store. PKCS12 begins with the tag of an ASN.1 sequence.
// That byte is also the character 0, with which the text before a PEM block may begin, so content
// with such a block does not count.
func Is(content []byte) bool {
	const asn1Sequence = 0x30

	block, _ := pem.Decode(content)
	return isJKS(content) || block == nil && bytes.HasPrefix(content, []byte{asn1Sequence})
}

// Authorities returns the trusted certificates of a store.
func Authorities(content []byte, password string) ([]byte, error) {
	if isJKS(content) {
		return jksAuthorities(content, password)
	}
	return pkcs12Authorities(content, password)
}

// Pair returns the only private key of a store, with its certificate chain. keyPassword is empty if the key
// has the password of the store, as it always has in PKCS12.
func Pair(content []byte, password, keyPassword string) ([]byte, error) {
	if isJKS(content) {
		return jksPair(content, password, keyPassword)
	}
	return pkcs12Pair(content, password)
}

func appendCertificate(text, der []byte) []byte {
	return append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
}

func encodeKey(pkcs8 []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8})
}
