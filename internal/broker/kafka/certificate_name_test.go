package kafka

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// withCommonName returns a certificate that has no other name. Without a parent, it signs itself.
func withCommonName(t *testing.T, name string, valid time.Duration, parent *tls.Certificate) *tls.Certificate {
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	own := &tls.Certificate{PrivateKey: private, Leaf: &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(valid), IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().AddDate(0, 0, -1),
	}}
	if parent == nil {
		parent = own
	}
	der, err := x509.CreateCertificate(rand.Reader, own.Leaf, parent.Leaf, public, parent.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	own.Certificate = append([][]byte{der}, parent.Certificate...)
	return own
}

func shakeHands(t *testing.T, client TLS, broker *tls.Certificate) error {
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{*broker}})
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	defer server.Wait()
	defer listener.Close()
	server.Go(func() {
		if conn, err := listener.Accept(); err == nil {
			_, _ = conn.Read(make([]byte, 1)) // shakes hands
			_ = conn.Close()
		}
	})

	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = client.handshake(t.Context(), conn, "localhost:9093")
	return err
}

func TestSkipNameStillChecksTheChain(t *testing.T) {
	root := withCommonName(t, "root", time.Hour, nil)
	issuer := withCommonName(t, "issuer", time.Hour, root)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate[0]})
	if err := os.WriteFile(ca, text, 0o600); err != nil {
		t.Fatal(err)
	}

	skipping := TLS{Enable: true, CA: ca, SkipName: true}
	if err := shakeHands(t, skipping, withCommonName(t, "other", time.Hour, issuer)); err != nil {
		t.Errorf("a trusted certificate with another name: %v", err)
	}
	for want, err := range map[string]error{
		"only the common name": shakeHands(t, TLS{Enable: true, CA: ca}, withCommonName(t, "localhost", time.Hour, issuer)),
		"not trusted":          shakeHands(t, skipping, withCommonName(t, "localhost", time.Hour, nil)),
		"expired":              shakeHands(t, skipping, withCommonName(t, "localhost", -time.Hour, issuer)),
	} {
		if !Permanent(err) || !strings.Contains(Describe(err), want) {
			t.Errorf("got %v, want a permanent error with %q", err, want)
		}
	}
}
