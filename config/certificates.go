package config

import (
	"encoding/pem"
	"errors"
	"strings"

	"github.com/weirstream/weir/internal/remote/secret"
)

// StorePasswords opens the files of a TLS section that are JKS or PKCS12 stores.
type StorePasswords struct {
	TruststorePassword string `key:"truststore_password" secret:"true" doc:"Password of the store in ca. A JKS truststore also opens without it."`
	KeystorePassword   string `key:"keystore_password" secret:"true" doc:"Password of the store in cert and key."`
	KeyPassword        string `key:"key_password" secret:"true" doc:"Password of the key in a JKS keystore, if it differs from keystore_password."`

	// Each password can also come from a file, as with truststore_password_file. These fields read
	// such a file again when it changes. Each is nil if its key is not set.
	TruststorePasswordFile, KeystorePasswordFile, KeyPasswordFile *secret.Text
}

// Stores returns the passwords in the form that connections use.
func (p StorePasswords) Stores() *secret.Stores {
	return &secret.Stores{
		Truststore: secret.Password{Literal: p.TruststorePassword, File: p.TruststorePasswordFile},
		Keystore:   secret.Password{Literal: p.KeystorePassword, File: p.KeystorePasswordFile},
		Key:        secret.Password{Literal: p.KeyPassword, File: p.KeyPasswordFile},
	}
}

// validateFiles checks each file of a TLS section separately, so that all errors are reported
// together. stores is nil if the section takes only PEM.
func (t TLS) validateFiles(section string, stores *secret.Stores, check checker) {
	pemFile{"certificate", stores.OpenTruststore, hasCertificate}.validate(check, section+".ca", t.CA)
	cert := pemFile{"certificate", stores.OpenKeystore, hasCertificate}.validate(check, section+".cert", t.Cert)
	key := pemFile{"private key", stores.OpenKeystore, hasPrivateKey}.validate(check, section+".key", t.Key)
	if cert == nil || key == nil {
		return
	}

	if isEncrypted(privateKey(key)) {
		check(false, section+".key", "is an encrypted PEM key; decrypt it with openssl pkey")
		return
	}
	_, err := secret.ParsePair([]string{t.Cert, t.Key}, [][]byte{cert, key})
	check(err == nil, section+".cert", "does not match %s.key: %v", section, errors.Unwrap(err))
}

// pemFile is a kind of file in a TLS section.
type pemFile struct {
	// what names the expected content in an error, such as "private key".
	what string
	// open returns the content of a file as PEM. It converts a JKS or PKCS12 store.
	open func(path string, content []byte) ([]byte, error)
	// has reports whether the PEM text has the expected content.
	has func(pem []byte) bool
}

// validate returns the file at path as PEM, or nil if path is empty or the file is invalid.
func (f pemFile) validate(check checker, key, path string) []byte {
	if path == "" {
		return nil
	}
	content, err := secret.Read(path)
	if err == nil {
		content, err = f.open(path, content)
	}
	if err != nil {
		check(false, key, "cannot be read: %v", err)
		return nil
	}
	if !f.has(content) {
		check(false, key, "%s has no %s, expected PEM", secret.Name(path), f.what)
		return nil
	}
	return content
}

func hasCertificate(content []byte) bool {
	_, err := secret.ParseAuthorities("", content)
	return err == nil
}

func hasPrivateKey(content []byte) bool { return privateKey(content) != nil }

// privateKey returns the block in which tls.X509KeyPair looks for the key, or nil.
func privateKey(content []byte) *pem.Block {
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "PRIVATE KEY" || strings.HasSuffix(block.Type, " PRIVATE KEY") {
			return block
		}
	}
	return nil
}

// isEncrypted recognizes both forms of an encrypted PEM key: PKCS #8, and the legacy form of
// OpenSSL with a DEK-Info header.
func isEncrypted(key *pem.Block) bool {
	return key.Type == "ENCRYPTED PRIVATE KEY" || key.Headers["DEK-Info"] != ""
}
