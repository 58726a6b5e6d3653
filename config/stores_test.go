package config

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/weirstream/weir/internal/remote/secret"
)

func overwrite(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// writeKeystore writes a PKCS12 store with a new key, and returns its certificate.
func writeKeystore(t *testing.T, path, password string) *x509.Certificate {
	t.Helper()
	both := certificate(t)
	pair, err := tls.LoadX509KeyPair(both, both)
	if err != nil {
		t.Fatal(err)
	}
	content, err := pkcs12.Modern.Encode(pair.PrivateKey, pair.Leaf, nil, password)
	if err != nil {
		t.Fatal(err)
	}

	overwrite(t, path, content)
	return pair.Leaf
}

func TestAScriptOpensStoresAndShowsNoPassword(t *testing.T) {
	path := filepath.Join(t.TempDir(), "client.jks")
	writeKeystore(t, path, "HUSH")

	for _, store := range []string{"truststore", "keystore"} {
		for password, want := range map[string]string{"HUSH": "<nil>", "HUSH2": "check " + store + "_password"} {
			c, err := parseTwoClients(
				fmt.Sprintf("ssl.%s.location=%s ssl.%[1]s.type=jks ssl.%[1]s.password=%[3]s", store, path, password), "")
			expiry := c.Credentials().Certificates[0].Check()

			shown := fmt.Sprint(err, expiry, c.Settings(), c.Credentials(), c.Kafka.TLS.Stores())
			if !strings.Contains(fmt.Sprint(err), want) || (err == nil) != (expiry == nil) || strings.Contains(shown, "HUSH") {
				t.Errorf("the %s with %s gives %s", store, password, shown)
			}
		}
	}
}

func TestAKeystoreRotatesBeforeItsPassword(t *testing.T) {
	store, password := filepath.Join(t.TempDir(), "client.p12"), filepath.Join(t.TempDir(), "password")
	first := writeKeystore(t, store, "one")
	overwrite(t, password, []byte("one\n"))

	c, err := Parse("p.yaml",
		withProperties(fmt.Sprintf("  tls: {cert: %q, key: %[1]q, keystore_password_file: %q}\n", store, password)), nil)
	if err != nil {
		t.Fatal(err)
	}
	client := secret.NewClientTLS("kafka.tls", "", store, store, c.Kafka.TLS.Stores())
	presents := func(want *x509.Certificate) {
		t.Helper()
		if pair, err := client.Pair.Get(); err != nil || !pair.Leaf.Equal(want) {
			t.Fatalf("the client has another certificate: %v", err)
		}
	}

	presents(first)
	second := writeKeystore(t, store, "two")
	presents(first)
	overwrite(t, password, []byte("two\n"))
	presents(second)
}
