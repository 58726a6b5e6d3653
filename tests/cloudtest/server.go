// Package cloudtest gives tests Google Cloud Storage and Azure's Blob service on loopback: the
// emulators fake-gcs-server and Azurite, or a handler of the test's own. A front with TLS stands
// before each. It issues and checks tokens, which the emulators do not, and makes requests fail.
//
// Each location has an endpoint and credentials, so no client looks for a metadata service.
//
// Where an emulator differs from its provider's documents, Weir follows the documents, and is
// tested against a mock. fake-gcs-server cannot tell how far an interrupted upload has got, copies
// each object in one step, and answers a deletion with 200 in place of 204. Azurite has no
// hierarchical namespace, where listings include directories and empty directories stay. It reports
// a wrong key or an expired SAS token as a missing permission, and not as a failed login.
package cloudtest

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/remote/store/cloud"
)

// The bucket of each server, and the identities that may use it.
const (
	Bucket  = "weir"
	Account = "weirtests"
	// AccountKey is "not-a-secret" in base64.
	AccountKey   = "bm90LWEtc2VjcmV0"
	TenantID     = "tenant"
	ClientID     = "client"
	ClientSecret = "HUSH-client-secret"
)

// Providers returns the providers that Start can emulate.
func Providers() []cloud.Provider { return []cloud.Provider{cloud.Google, cloud.Azure} }

// Server is a running service with a bucket. It ends with the test.
type Server struct {
	Provider cloud.Provider
	// Front is the URL of the front, and CA is the file with its certificate.
	Front, CA string
	// KeyFile has the key of a Google service account whose token endpoint is the front.
	KeyFile string
	backend http.Handler
	mu      struct {
		sync.Mutex
		// tokens has the expiry of each valid token, and lifetime is that of the next one.
		tokens   map[string]time.Time
		lifetime time.Duration
		choose   func(r *http.Request, body []byte) Fault
		counts   map[string]int
	}
}

// Serve puts a front before backend.
func Serve(t testing.TB, provider cloud.Provider, backend http.Handler) *Server {
	t.Helper()
	s := &Server{Provider: provider, backend: backend}
	s.mu.tokens, s.mu.lifetime, s.mu.counts = map[string]time.Time{}, time.Hour, map[string]int{}
	front := httptest.NewUnstartedServer(http.HandlerFunc(s.serve))
	front.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // killed clients
	front.StartTLS()
	t.Cleanup(front.Close)
	s.Front = front.URL
	s.CA = WriteFile(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw}))

	key, err := privateKey()
	must(t, err)
	account, err := json.Marshal(map[string]string{
		"type": "service_account", "client_email": "job@example.test", "token_uri": s.Front + "/token",
		"private_key": string(pem.EncodeToMemory(&pem.Block{
			Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key),
		})),
	})
	must(t, err)
	s.KeyFile = WriteFile(t, account)
	return s
}

// AnotherFront returns a second way to the same bucket, with faults and tokens of its own.
func (s *Server) AnotherFront(t testing.TB) *Server { return Serve(t, s.Provider, s.backend) }

var privateKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// WriteFile returns the path of a new file with that content.
func WriteFile(t testing.TB, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, content, 0o600))
	return path
}

// URL returns the address of a directory in the bucket.
func (s *Server) URL(prefix string) string {
	if s.Provider == cloud.Google {
		return "gs://" + Bucket + "/" + prefix
	}
	return "abfss://" + Bucket + "@" + Account + ".dfs.core.windows.net/" + prefix
}

// Location returns a directory in the bucket, with a login whose tokens come from the front.
func (s *Server) Location(prefix string) cloud.Location {
	l := cloud.Location{URL: s.URL(prefix)}
	l.Google = cloud.GoogleAccess{
		Connection: cloud.Connection{Endpoint: s.Front, CA: s.CA, Silence: time.Minute}, CredentialsFile: s.KeyFile,
	}
	l.Azure = cloud.AzureAccess{
		Connection:    cloud.Connection{Endpoint: s.Front + "/" + Account, CA: s.CA, Silence: time.Minute},
		AuthorityHost: s.Front, TenantID: TenantID, ClientID: ClientID, ClientSecret: secret.Password{Literal: ClientSecret},
	}
	return l
}

// Section returns the same settings as one line of YAML, which belongs below checkpoint.
func (s *Server) Section() string {
	if s.Provider == cloud.Google {
		return fmt.Sprintf("gcs: {endpoint: %q, ca: %q, credentials_file: %q}", s.Front, s.CA, s.KeyFile)
	}
	return fmt.Sprintf(
		"azure: {endpoint: %q, ca: %q, authority_host: %q, tenant_id: %s, client_id: %s, client_secret: %s}",
		s.Front+"/"+Account, s.CA, s.Front, TenantID, ClientID, ClientSecret)
}
