package oauthtoken

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/weirstream/weir/internal/remote/secret"
)

// Assertion is the JWT of RFC 7523 that a request carries. Its zero value is none.
type Assertion struct {
	// JWT is one that another program has signed. Without it, Signing makes one for each request.
	JWT     secret.Password
	Signing Signing
}

// Given reports whether there is an assertion.
func (a *Assertion) Given() bool { return current(a.JWT) != "" || a.Signing.Key != "" }

// Signing says how to make an assertion, as in KIP-1139.
type Signing struct {
	// Key is the path of a private key. Template is empty, or the path of a JSON object whose members
	// header and payload have further fields. Those override Issuer, Subject and Audience.
	Key, Template             string
	Issuer, Subject, Audience string
	// An assertion is valid from Backdate before its signing until Lifetime after it.
	Lifetime, Backdate time.Duration
}

// Check returns the reason why the files of s cannot be used, or nil.
func (s Signing) Check() error {
	if signer := newSigner(s, ""); signer != nil {
		return errors.Unwrap(signer.files.Check()) // without the name of the setting
	}
	return nil
}

// signer makes assertions with the current content of the files.
type signer struct {
	Signing
	files *secret.File[*signingFiles]
}

type signingFiles struct {
	key crypto.Signer
	// algorithm is RS256 or ES256, as the key decides.
	algorithm string
	template  struct{ Header, Payload map[string]any }
}

// newSigner returns nil without a key. setting is the configuration key of s.
func newSigner(s Signing, setting string) *signer {
	if s.Key == "" {
		return nil
	}
	source := secret.Source{Setting: setting, Paths: []string{s.Key}}
	if s.Template != "" {
		source.Paths = append(source.Paths, s.Template)
	}
	return &signer{s, secret.New(source, s.parse)}
}

// parse reads the key, and the template if contents has a second element.
func (s Signing) parse(contents [][]byte) (*signingFiles, error) {
	f := new(signingFiles)
	f.key, f.algorithm = parseKey(contents[0])
	if f.key == nil {
		return nil, fmt.Errorf("%s has no private key for RS256 or ES256, expected PEM without a passphrase; "+
			"openssl pkey removes one", s.Key)
	}
	if len(contents) == 1 {
		return f, nil
	}

	decoder := json.NewDecoder(bytes.NewReader(contents[1]))
	decoder.UseNumber()
	decoder.DisallowUnknownFields()
	if decoder.Decode(&f.template) != nil {
		return nil, errors.New(s.Template + ` is not a template, expected JSON such as {"header": {}, "payload": {}}`)
	}
	return f, nil
}

// parseKey returns the first RSA or P-256 key of a PEM text, or nil.
func parseKey(text []byte) (key crypto.Signer, algorithm string) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if err != nil {
			parsed, err = x509.ParsePKCS1PrivateKey(block.Bytes)
		}
		if err != nil {
			parsed, err = x509.ParseECPrivateKey(block.Bytes)
		}
		if err != nil {
			continue
		}
		if key, ok := parsed.(*rsa.PrivateKey); ok {
			return key, "RS256"
		}
		if key, ok := parsed.(*ecdsa.PrivateKey); ok && key.Curve == elliptic.P256() {
			return key, "ES256"
		}
	}
	return nil, ""
}

// sign returns a new assertion. Each has an ID of its own, because endpoints refuse a replay.
func (s *signer) sign() (string, error) {
	f, err := s.files.Get()
	if err != nil {
		return "", err
	}

	header := map[string]any{}
	maps.Copy(header, f.template.Header)
	header["alg"], header["typ"] = f.algorithm, "JWT"

	claims := map[string]any{"iss": s.Issuer, "sub": s.Subject, "aud": s.Audience}
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == "" })
	maps.Copy(claims, f.template.Payload)
	now := time.Now()
	claims["iat"], claims["jti"] = now.Unix(), rand.Text()
	claims["nbf"], claims["exp"] = now.Add(-s.Backdate).Unix(), now.Add(s.Lifetime).Unix()

	signed := segment(header) + "." + segment(claims)
	signature, err := signDigest(f.key, sha256.Sum256([]byte(signed)))
	if err != nil {
		return "", fmt.Errorf("sign with %s: %w", s.Key, err)
	}
	return signed + "." + base64.RawURLEncoding.EncodeToString(signature), nil
}

func segment(fields map[string]any) string {
	text, _ := json.Marshal(fields) // the values are texts, numbers and decoded JSON
	return base64.RawURLEncoding.EncodeToString(text)
}

// signDigest returns a signature in the form of RFC 7518. For ES256 that is R and S with 32 bytes
// each, and not ASN.1.
func signDigest(key crypto.Signer, digest [sha256.Size]byte) ([]byte, error) {
	curved, ok := key.(*ecdsa.PrivateKey)
	if !ok {
		return key.Sign(rand.Reader, digest[:], crypto.SHA256)
	}
	r, s, err := ecdsa.Sign(rand.Reader, curved, digest[:])
	if err != nil {
		return nil, err
	}
	return append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...), nil
}
