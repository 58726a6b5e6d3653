package config

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// certificate writes a certificate with its key into one file.
func certificate(t *testing.T) string {
	t.Helper()
	return certificateOf(t, &x509.Certificate{SerialNumber: big.NewInt(1)})
}

// certificateOf is certificate with what template says, signed by itself.
func certificateOf(t *testing.T, template *x509.Certificate) string {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	var both bytes.Buffer
	for kind, content := range map[string][]byte{"CERTIFICATE": cert, "PRIVATE KEY": key} {
		if err := pem.Encode(&both, &pem.Block{Type: kind, Bytes: content}); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(t.TempDir(), "both.pem")
	if err := os.WriteFile(file, both.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestCertificatesAreRead(t *testing.T) {
	good, other, folder := certificate(t), certificate(t), t.TempDir()
	text := filepath.Join(folder, "text.pem")
	if err := os.WriteFile(text, []byte("no PEM"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		ca, cert, key string
		want          []string
	}{
		{good, good, good, nil},
		{"gone.pem", good, good, []string{"kafka.tls.ca: cannot be read: no such file"}},
		{text, good, good, []string{"kafka.tls.ca: " + text + " has no certificate"}},
		{folder, good, good, []string{"kafka.tls.ca: cannot be read: " + folder + " is not a regular file"}},
		{good, "gone.pem", good, []string{"kafka.tls.cert: cannot be read"}},
		{good, good, "gone.pem", []string{"kafka.tls.key: cannot be read"}},
		{good, good, other, []string{"kafka.tls.cert: does not match kafka.tls.key"}},
		{
			text, text, "", []string{
				"kafka.tls.key: is missing", "kafka.tls.ca: " + text + " has no cert", "kafka.tls.cert: " + text + " has no cert",
			},
		},
		{"", "", text, []string{"kafka.tls.cert: is missing", "kafka.tls.key: " + text + " has no private key"}},
		{"", text, "gone.pem", []string{"kafka.tls.cert: " + text + " has no certificate", "kafka.tls.key: cannot be read"}},
		{"", good, text, []string{"kafka.tls.key: " + text + " has no private key"}},
	} {
		_, err := Parse("p.yaml",
			withProperties(fmt.Sprintf("  tls: {enable: true, ca: %q, cert: %q, key: %q}\n", c.ca, c.cert, c.key)), nil)
		var faults []string
		if err != nil {
			faults = strings.Split(err.Error(), "\n")
		}
		if !slices.EqualFunc(faults, c.want, func(fault, want string) bool {
			return strings.HasPrefix(fault, "p.yaml:6: "+want)
		}) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
