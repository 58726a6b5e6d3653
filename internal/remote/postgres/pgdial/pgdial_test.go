package pgdial

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirstream/weir/internal/remote/postgres"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// selfSigned returns the settings of a server at ip, and the file of its certificate. The file of
// the key has the further suffix .pk8.
func selfSigned(t *testing.T, ip string) (*tls.Config, string) {
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.ParseIP(ip)}}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)

	file := filepath.Join(t.TempDir(), "certificate")
	must(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), 0o600))
	must(t, os.WriteFile(file+".pk8", key, 0o600))
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}}}, file
}

// serve returns the address of a server that requires TLS, and answers each query with readOnly.
func serve(t *testing.T, config *tls.Config, readOnly string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)

	var sessions sync.WaitGroup
	t.Cleanup(sessions.Wait)
	t.Cleanup(func() { listener.Close() })
	sessions.Go(func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			sessions.Go(func() { session(c, config, readOnly) })
		}
	})
	return listener.Addr().String()
}

func session(c net.Conn, config *tls.Config, readOnly string) {
	defer c.Close()
	first, _ := pgproto3.NewBackend(c, c).ReceiveStartupMessage()
	if _, ok := first.(*pgproto3.SSLRequest); !ok {
		return
	}
	fmt.Fprint(c, "S")

	secure := tls.Server(c, config)
	b := pgproto3.NewBackend(secure, secure)
	login, err := b.ReceiveStartupMessage()
	if err != nil || len(login.(*pgproto3.StartupMessage).Parameters) > 4 { // a server knows no JDBC parameter
		return
	}

	b.Send(&pgproto3.AuthenticationOk{})
	for {
		b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		b.Flush()
		if _, err := b.Receive(); err != nil {
			return
		}
		b.Send(&pgproto3.RowDescription{Fields: make([]pgproto3.FieldDescription, 1)})
		b.Send(&pgproto3.DataRow{Values: [][]byte{[]byte(readOnly)}})
		b.Send(&pgproto3.CommandComplete{})
	}
}

// reach returns "reached" with the address of the server, or the error.
func reach(t *testing.T, hosts, query string) string {
	url, err := postgres.ParseURL("jdbc:postgresql://" + hosts + "/d?user=u&" + query)
	must(t, err)
	pg, err := Connect(t.Context(), url, time.Hour, func(*pgconn.Config) {})
	if err != nil {
		return err.Error()
	}
	defer Close(pg)
	return "reached " + pg.Conn().RemoteAddr().String()
}

func TestSSLChecksTheCertificateAndTheName(t *testing.T) {
	config, ca := selfSigned(t, "127.0.0.1")
	otherConfig, otherCA := selfSigned(t, "127.0.0.2")
	mutualConfig := config.Clone()
	mutualConfig.ClientAuth = tls.RequireAnyClientCert
	named, misnamed, mutual := serve(t, config, "off"), serve(t, otherConfig, "off"), serve(t, mutualConfig, "off")

	const refused = "name its CA with sslrootcert=FILE"
	for _, c := range [][3]string{
		{named, "ssl=true", refused}, {named, "ssl", refused}, {named, "sslmode=verify-full&ssl=true", refused},
		{named, "ssl=true&sslrootcert=" + ca, "reached"}, {misnamed, "ssl=true&sslrootcert=" + otherCA, refused},
		{misnamed, "sslmode=verify-ca&ssl=true&sslrootcert=" + otherCA, "reached"},
		{misnamed, "ssl=true&sslmode=require", "reached"},
		{named, "sslrootcert=" + ca, "reached"}, {named, "sslrootcert=" + otherCA, refused},
		{misnamed, "sslrootcert=" + otherCA, refused}, {misnamed, "sslmode=prefer&sslrootcert=" + otherCA, "reached"},
		{named, "sslmode=prefer&sslrootcert=" + otherCA, "a certificate from that authority"},
		{named, "sslmode=allow&sslrootcert=" + otherCA, "a certificate from that authority"},
		{named, "ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory", "reached"},
		{mutual, "", "failed to connect"}, {mutual, "sslcert=" + ca + "&sslkey=" + ca + ".pk8", "reached"},
		{mutual, "sslkey=" + ca + ".pk8", "needs an sslcert"},
		{mutual, "sslcert=" + ca + "&sslkey=HUSH", "expected the path of a file"},
	} {
		if got := reach(t, c[0], c[1]); !strings.Contains(got, c[2]) {
			t.Errorf("%s: got %s, want %s", c[1], got, c[2])
		}
	}
}

func TestTheURLSelectsTheServer(t *testing.T) {
	config, _ := selfSigned(t, "127.0.0.1")
	primary, standby := serve(t, config, "off"), serve(t, config, "on")
	primaryFirst, standbyFirst := primary+","+standby, standby+","+primary

	for _, c := range [][3]string{
		{standbyFirst, "any", "reached " + standby},
		{standbyFirst, "primary", "reached " + primary}, {standby, "primary", "read only"},
		{primaryFirst, "secondary", "reached " + standby}, {primary, "secondary", "not read only"},
		{standbyFirst, "preferPrimary", "reached " + primary}, {standby, "preferPrimary", "reached"},
		{primaryFirst, "preferSlave", "reached " + standby}, {primary, "preferSecondary", "reached"},
	} {
		if got := reach(t, c[0], "readOnly=true&loginTimeout=600&targetServerType="+c[1]); !strings.Contains(got, c[2]) {
			t.Errorf("%q: got %s", c, got)
		}
	}

	reached := map[string]bool{}
	for range 40 {
		reached[reach(t, primaryFirst, "loadBalanceHosts=true")] = true
	}
	if !reached["reached "+primary] || !reached["reached "+standby] {
		t.Errorf("load balancing gives %v", reached)
	}
}

func TestLoginTimeoutEndsTheWaitForASilentServer(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()

	if got := reach(t, silent.Addr().String(), "loginTimeout=1&connectTimeout=3600"); !strings.Contains(got, "timeout") {
		t.Error(got)
	}
}

func TestAProbeCountsAnErrorOfTheServerAsAnAnswer(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	url, err := postgres.ParseURL("postgres://u@" + listener.Addr().String() + "/d?sslmode=disable")
	must(t, err)

	for _, answers := range []bool{true, false} {
		result := make(chan error)
		go func() { result <- Probe(t.Context(), url) }()

		c, err := listener.Accept()
		must(t, err)
		b := pgproto3.NewBackend(c, c)
		_, err = b.ReceiveStartupMessage()
		must(t, err)
		if answers {
			b.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "53300", Message: "too many clients"})
			b.Flush()
		}
		c.Close()

		if err := <-result; (err == nil) != answers {
			t.Errorf("the server answers: %v, and the probe returns %v", answers, err)
		}
	}
}
