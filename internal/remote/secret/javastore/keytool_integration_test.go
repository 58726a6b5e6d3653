//go:build integration

package javastore_test

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/remote/secret/javastore"
)

const password = "of-the-store"

// keytool runs a command on a store in the working directory.
func keytool(t *testing.T, store, command string) {
	t.Helper()
	args := append(strings.Fields(command), "-keystore", store, "-storepass", password, "-J-XX:TieredStopAtLevel=1")
	if out, err := exec.CommandContext(t.Context(), "keytool", args...).CombinedOutput(); err != nil {
		t.Fatalf("keytool %s: %v\n%s", command, err, out)
	}
}

func read(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func TestStoresOfKeytool(t *testing.T) {
	for format, keyPassword := range map[string]string{"JKS": "of-the-key", "PKCS12": password} {
		t.Run(format, func(t *testing.T) {
			t.Chdir(t.TempDir())
			create := "-genkeypair -keyalg EC -storetype " + format + " -keypass " + keyPassword
			keytool(t, "keys", create+" -alias ca -dname CN=ca -ext bc")
			keytool(t, "keys", create+" -alias Client -dname CN=client -signer ca -signerkeypass "+keyPassword)
			if _, err := javastore.Pair(read(t, "keys"), password, keyPassword); err == nil {
				t.Error("one of two keys was chosen")
			}

			keytool(t, "keys", "-exportcert -alias ca -file ca.der")
			keytool(t, "keys", "-delete -alias ca")
			if text, _ := javastore.Authorities(read(t, "keys"), password); bytes.Count(text, []byte("BEGIN")) != 1 {
				t.Errorf("want trust in the client's certificate alone, got\n%s", text)
			}
			for _, store := range []string{"keys", "trust"} {
				keytool(t, store, "-importcert -noprompt -alias ca -file ca.der -storetype "+format)
			}

			checkKeystore(t, keyPassword)
			checkTruststore(t, "trust", password)
			checkTruststore(t, "keys", password)
			if format == "JKS" {
				checkTruststore(t, "trust", "")
			}
		})
	}
}

func checkKeystore(t *testing.T, keyPassword string) {
	content := read(t, "keys")
	text, err := javastore.Pair(content, password, keyPassword)
	if err != nil || !javastore.Is(content) || javastore.Is(text) {
		t.Fatalf("the keystore is not converted: %v", err)
	}
	pair, err := tls.X509KeyPair(text, text)
	if err != nil || len(pair.Certificate) != 2 || !bytes.Equal(pair.Certificate[1], read(t, "ca.der")) {
		t.Errorf("the chain has %d certificates, want the client's and its issuer: %v", len(pair.Certificate), err)
	}

	if _, err := javastore.Pair(content, "guess", keyPassword); !errors.Is(err, javastore.ErrPassword) {
		t.Errorf("a wrong password gives %v", err)
	}
	_, err = javastore.Pair(content, password, "")
	if errors.Is(err, javastore.ErrKeyPassword) != (keyPassword != password) {
		t.Errorf("no password for the key gives %v", err)
	}
}

func checkTruststore(t *testing.T, store, given string) {
	content := read(t, store)
	text, err := javastore.Authorities(content, given)
	if !bytes.Contains(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: read(t, "ca.der")})) {
		t.Errorf("%s lacks the authority: %v", store, err)
	}

	if _, err := javastore.Authorities(content, "guess"); !errors.Is(err, javastore.ErrPassword) {
		t.Errorf("a wrong password gives %v", err)
	}
	for size := range content {
		if _, err := javastore.Authorities(content[:size], given); err == nil {
			t.Fatalf("the first %d bytes of %s are accepted", size, store)
		}
	}
}
