package catalog

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/icebergtest"
)

type options = map[string]string

// connect returns the client of a catalog with a table. guard answers a request itself, or returns
// false.
func connect(t *testing.T, o options, guard func(http.ResponseWriter, *http.Request) bool) *Client {
	fake := &icebergtest.Catalog{Location: "s3://lake/t", Config: options{iceberg.S3Session: "old", iceberg.S3KeyID: "a"}}
	fake.Credentials = []icebergtest.Object{
		{"prefix": "s3://lake/t/data", "config": options{iceberg.S3KeyID: "c"}},
		{"prefix": "s3://lake/t", "config": options{iceberg.S3KeyID: "b", iceberg.S3Session: "new"}},
	}
	if err := fake.Create(`{"schema":{"type":"struct","schema-id":0,"fields":[]}}`); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !guard(w, r) {
			fake.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	target := &iceberg.Target{Namespace: []string{"a b", "c/d"}, Table: "ü+t"}
	target.Catalog = iceberg.Catalog{URI: server.URL, Options: o}
	c := New(target, nil)
	t.Cleanup(c.Close)
	return c
}

func load(t *testing.T, c *Client) *Loaded {
	t.Helper()
	loaded, err := c.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return loaded
}

func TestNamesAreEscapedAndVendedKeysStayTogether(t *testing.T) {
	var asked []string
	o := options{iceberg.Warehouse: "s3://w x"}
	loaded := load(t, connect(t, o, func(_ http.ResponseWriter, r *http.Request) bool {
		asked = append(asked, r.RequestURI)
		return false
	}))
	const want = "[/v1/config?warehouse=s3%3A%2F%2Fw%20x /v1/lake/namespaces/a%20b%1Fc%2Fd/tables/%C3%BC%2Bt]"
	if fmt.Sprint(asked) != want {
		t.Errorf("got %s, want %s", asked, want)
	}
	for location, want := range (options{"s3://other/x": "a old", "s3://lake/t/x": "b new", "s3://lake/t/data/x": "c "}) {
		if s := loaded.SettingsFor(location); s[iceberg.S3KeyID]+" "+s[iceberg.S3Session] != want {
			t.Errorf("%s has %v, want %s", location, s, want)
		}
	}
}

func TestATokenIsRenewedWhenItIsRefused(t *testing.T) {
	issued, valid := 0, ""
	o := options{iceberg.Credential: "me:a:b", iceberg.Resource: "urn:lake", "header.Realm": "eu"}
	c := connect(t, o, func(w http.ResponseWriter, r *http.Request) bool {
		id, password, _ := r.BasicAuth()
		switch {
		case r.Header.Get("Realm") != "eu":
			w.WriteHeader(http.StatusNotFound)
		case r.URL.Path == "/v1/oauth/tokens" && id == "me" && password == "a%3Ab" &&
			r.FormValue("scope") == "catalog" && r.FormValue("resource") == "urn:lake":
			issued++
			valid = fmt.Sprint("token-", issued)
			fmt.Fprintf(w, `{"access_token":%q,"expires_in":3600}`, valid)
		case r.Header.Get("Authorization") != "Bearer "+valid:
			w.WriteHeader(statusTokenExpired)
		default:
			return false
		}
		return true
	})
	load(t, c)
	load(t, c)
	valid = "revoked"
	load(t, c)
	if issued != 2 {
		t.Errorf("%d tokens were fetched, want 2", issued)
	}
}

func TestErrorsShowNoSecret(t *testing.T) {
	for status, want := range map[int]string{
		401: "check the option credential", 403: "grant", 404: "check the options uri", 307: "307", 500: "Bearer *** ***",
	} {
		o := options{iceberg.Token: "hunter2", "header.Key": "hunter3"}
		_, err := connect(t, o, func(w http.ResponseWriter, r *http.Request) bool {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"error":{"message":"%s %s"}}`, r.Header.Get("Authorization"), r.Header.Get("Key"))
			return true
		}).Load(t.Context())
		text := fmt.Sprint(err)
		if !strings.Contains(text, want) || strings.Contains(text, "hunter") || errors.Is(err, ErrNotFound) {
			t.Errorf("status %d: got %v, want %q", status, err, want)
		}
	}
}

func TestAnUnknownAuthorityIsExplained(t *testing.T) {
	server := httptest.NewUnstartedServer(&icebergtest.Catalog{})
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	defer server.Close()
	for _, o := range []options{nil, {iceberg.Credential: "me:secret"}} {
		c := New(&iceberg.Target{Catalog: iceberg.Catalog{URI: server.URL, Options: o}}, nil)
		_, err := c.Load(t.Context())
		if text := fmt.Sprint(err); !strings.Contains(text, "SSL_CERT_FILE") || strings.Contains(text, ".tls") {
			t.Errorf("with %v, got %v", o, err)
		}
		c.Close()
	}
}

func TestACatalogThatCannotVendIsAskedOnlyNowAndThen(t *testing.T) {
	asked, now := 0, time.Unix(1_800_000_000, 0)
	c := connect(t, nil, func(w http.ResponseWriter, r *http.Request) bool {
		isAsked := r.Header.Get("X-Iceberg-Access-Delegation") != ""
		if isAsked {
			asked++
			w.WriteHeader(http.StatusBadRequest)
		}
		return isAsked
	})
	c.Now = func() time.Time { return now }
	for range 4 {
		load(t, c)
		now = now.Add(askAgainAfter / 2)
	}
	if asked != 2 {
		t.Errorf("the catalog was asked %d times, want 2", asked)
	}
}

// isSigned checks a signature by the steps in AWS's documentation.
func isSigned(r *http.Request, secret string) bool {
	parts := regexp.MustCompile(`Credential=[^/]+/(\S+), SignedHeaders=(\S+), Signature=(\S+)`).
		FindStringSubmatch(r.Header.Get("Authorization"))
	if parts == nil || !strings.HasSuffix(parts[1], "/eu-west-1/glue/aws4_request") {
		return false
	}
	digest := func(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }
	mac := func(key []byte, text string) []byte {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	r.Header.Set("Host", r.Host)
	var headers strings.Builder
	for name := range strings.SplitSeq(parts[2], ";") {
		headers.WriteString(name + ":" + r.Header.Get(name) + "\n")
	}
	body, _ := io.ReadAll(r.Body)
	path := strings.ReplaceAll(url.QueryEscape(r.URL.EscapedPath()), "%2F", "/")
	request := strings.Join([]string{r.Method, path, r.URL.RawQuery, headers.String(), parts[2], digest(body)}, "\n")

	key := []byte("AWS4" + secret)
	for part := range strings.SplitSeq(parts[1], "/") {
		key = mac(key, part)
	}
	text := strings.Join([]string{"AWS4-HMAC-SHA256", r.Header.Get("X-Amz-Date"), parts[1], digest([]byte(request))}, "\n")
	return hex.EncodeToString(mac(key, text)) == parts[3]
}

func TestSigV4FollowsRotatedKeys(t *testing.T) {
	file, valid := filepath.Join(t.TempDir(), "credentials"), ""
	rotate := func(secret string) {
		valid = secret
		content := "[default]\naws_access_key_id=id\naws_secret_access_key=" + secret
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// The file is the only source of keys, whatever the machine has.
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)

	guard := func(w http.ResponseWriter, r *http.Request) bool {
		isRefused := !isSigned(r, valid) || r.Header.Get(originalAuthorization) != "Bearer t"
		if isRefused {
			w.WriteHeader(http.StatusForbidden)
		}
		return isRefused
	}
	o := options{
		iceberg.SigV4: "true", iceberg.SigningName: "glue", iceberg.SigningRegion: "eu-west-1", iceberg.Token: "t",
		iceberg.Warehouse: "123:a/b c",
	}
	c := connect(t, o, guard)
	rotate("first")
	load(t, c)
	rotate("second")
	load(t, c)

	o[iceberg.SigningKeyID], o[iceberg.SigningSecret], valid = "id", "given", "given"
	load(t, connect(t, o, guard))
}

func TestAPassingRefusalToVendDoesNotChangeTheLogin(t *testing.T) {
	var refuses atomic.Bool
	c := connect(t, nil, func(w http.ResponseWriter, r *http.Request) bool {
		isRefused := refuses.Load() && r.Header.Get("X-Iceberg-Access-Delegation") != ""
		if isRefused {
			w.WriteHeader(http.StatusBadRequest)
		}
		return isRefused
	})
	load(t, c)
	refuses.Store(true)
	if _, err := c.Load(t.Context()); !errors.Is(err, errBadRequest) {
		t.Errorf("a load without credentials gave %v", err)
	}
	refuses.Store(false)
	load(t, c)
}
