package javastore

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"errors"
	"fmt"
	"slices"
	"unicode"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
)

// isJKS reports whether content begins with the magic number of JKS.
func isJKS(content []byte) bool { return bytes.HasPrefix(content, []byte{0xfe, 0xed, 0xfe, 0xed}) }

// jksAuthorities implements Authorities for JKS. It returns the certificates that Java would trust:
// each trusted certificate entry, and the first certificate in the chain of each private key.
func jksAuthorities(content []byte, password string) (text []byte, err error) {
	if password == "" {
		content = withEmptyPassword(content)
	}
	store, err := openJKS(content, password)
	if err != nil {
		return nil, err
	}

	for _, alias := range store.Aliases() {
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			text = appendCertificate(text, entry.Certificate.Content)
		}
		if chain, _ := store.GetPrivateKeyEntryCertificateChain(alias); len(chain) > 0 {
			text = appendCertificate(text, chain[0].Content)
		}
	}
	return text, nil
}

// withEmptyPassword returns a copy of a store that opens with the empty password. The password of a
// truststore only enters the integrity digest at its end, and Java skips that check if it gets no
// password. The library keystore-go always checks, so the digest is computed again for the empty
// password.
func withEmptyPassword(content []byte) []byte {
	const salt = "Mighty Aphrodite" // a constant of the format

	entries := content[:max(0, len(content)-sha1.Size)]
	digest := sha1.Sum(slices.Concat([]byte(salt), entries))
	return slices.Concat(entries, digest[:])
}

// jksPair implements Pair for JKS. Each entry that is not a trusted certificate is a private key.
func jksPair(content []byte, password, keyPassword string) ([]byte, error) {
	store, err := openJKS(content, password)
	if err != nil {
		return nil, err
	}

	keys := slices.DeleteFunc(store.Aliases(), store.IsTrustedCertificateEntry)
	if len(keys) != 1 {
		return nil, fmt.Errorf("the store has %d private keys, expected only that of the client", len(keys))
	}
	encoded, err := latin1(cmp.Or(keyPassword, password))
	if err != nil {
		return nil, err
	}
	entry, err := store.GetPrivateKeyEntry(keys[0], encoded)
	if err != nil {
		return nil, ErrKeyPassword
	}

	text := encodeKey(entry.PrivateKey)
	for _, certificate := range entry.CertificateChain {
		text = appendCertificate(text, certificate.Content)
	}
	return text, nil
}

func openJKS(content []byte, password string) (keystore.KeyStore, error) {
	store := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	encoded, err := latin1(password)
	if err != nil {
		return store, err
	}
	if store.Load(bytes.NewReader(content), encoded) != nil {
		return store, ErrPassword
	}
	return store, nil
}

// latin1 encodes a password for the library, which takes one byte for each character.
func latin1(password string) (encoded []byte, err error) {
	for _, r := range password {
		if r > unicode.MaxLatin1 {
			return nil, errors.New("a JKS password may have only Latin-1 characters; change it with keytool")
		}
		encoded = append(encoded, byte(r))
	}
	return encoded, nil
}
