package secret

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/remote/secret/javastore"
)

// Password is the value of a secret setting, and the file that overrides it, if any.
type Password struct {
	Literal string
	File    *Text
}

func (p Password) current() string { return p.File.Or(p.Literal) }

// Stores has the passwords of Java's truststore and keystore. A nil *Stores stands for a TLS
// section of the configuration that accepts only PEM files.
type Stores struct{ Truststore, Keystore, Key Password }

// Format implements fmt.Formatter. It prints no password.
func (*Stores) Format(s fmt.State, _ rune) { fmt.Fprint(s, "the passwords of stores") }

// current returns the passwords, so that a File notices their rotation.
func (s *Stores) current() [][]byte {
	if s == nil {
		return nil
	}
	return [][]byte{[]byte(s.Truststore.current()), []byte(s.Keystore.current()), []byte(s.Key.current())}
}

// OpenTruststore returns the content of the file at path as PEM.
func (s *Stores) OpenTruststore(path string, content []byte) ([]byte, error) {
	if s == nil || !javastore.Is(content) {
		return content, nil
	}
	text, err := javastore.Authorities(content, s.Truststore.current())
	return text, storeError(path, "truststore", err)
}

// OpenKeystore converts a Java keystore to a certificate chain and its key in PEM. It returns any
// other content as it is.
func (s *Stores) OpenKeystore(path string, content []byte) ([]byte, error) {
	if s == nil || !javastore.Is(content) {
		return content, nil
	}
	text, err := javastore.Pair(content, s.Keystore.current(), s.Key.current())
	return text, storeError(path, "keystore", err)
}

// storeError adds the path to err, and names the setting to check if a password is wrong. store is
// "truststore" or "keystore".
func storeError(path, store string, err error) error {
	const advice = "%s: %w; check %s_password, which Kafka calls ssl.%[3]s.password"
	switch {
	case err == nil:
		return nil
	case errors.Is(err, javastore.ErrPassword):
		return fmt.Errorf(advice, path, err, store)
	case errors.Is(err, javastore.ErrKeyPassword):
		return fmt.Errorf(advice, path, err, "key")
	}
	return fmt.Errorf("%s: %w", path, err)
}

// newPEM returns a File that may be in PEM or one of Java's stores. open converts the content of
// each path to PEM, and parse gets the results.
func newPEM[T any](s Source, open func(string, []byte) ([]byte, error), parse func([][]byte) (T, error)) *File[T] {
	return New(s, func(contents [][]byte) (none T, err error) {
		pem := make([][]byte, len(contents))
		for i, content := range contents {
			if pem[i], err = open(s.Paths[i], content); err != nil {
				return none, err
			}
		}
		return parse(pem)
	})
}
