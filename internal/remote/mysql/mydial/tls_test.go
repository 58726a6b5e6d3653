package mydial

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/internal/remote/mysql"
)

func TestPEMFilesMayHaveAByteOrderMark(t *testing.T) {
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := new(x509.Certificate)
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	save := func(kind string, content []byte) string {
		path, text := filepath.Join(t.TempDir(), "f"), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content})
		if err := errors.Join(certErr, keyErr, os.WriteFile(path, append([]byte("\ufeff"), text...), 0o600)); err != nil {
			t.Fatal(err)
		}
		return path
	}

	chain := save("CERTIFICATE", cert)
	settings := mysql.Settings{TLS: mysql.VerifyCA, CAFile: chain, CertFile: chain, KeyFile: save("PRIVATE KEY", key)}
	if config, err := tlsConfig(&settings); err != nil || len(config.Certificates) != 1 {
		t.Errorf("got %v", err)
	}
}
