package checkpoint_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/s3store"
)

// mockProviders points every default credential provider at a local mock, so that no provider
// calls a metadata address. file is the content of the shared credentials file, "" for no file.
func mockProviders(t *testing.T, file string, container http.HandlerFunc) (path string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	dir := t.TempDir()
	path = filepath.Join(dir, "credentials")
	if file != "" {
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	server := httptest.NewServer(container)
	t.Cleanup(server.Close)
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(dir, "config"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", path)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", server.URL)
	return path
}

func forbidden(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }

func containerRole(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprint(w, `{"AccessKeyId":"role","SecretAccessKey":"s3cr3t","Token":"t","Expiration":"2999-01-01T00:00:00Z"}`)
}

func TestS3ReportsEachCredentialProvider(t *testing.T) {
	for _, c := range []struct {
		name, file, keyID string
		container         http.HandlerFunc
		want              []string
	}{
		{name: "nothing", container: forbidden, want: []string{
			"checkpoint.s3.access_key", "environment: AWS_ACCESS_KEY_ID", "shared credentials file: profile default: open ",
			"container credentials endpoint: 403 Forbidden",
		}},
		{name: "another profile", file: "[weir]\naws_access_key_id = a\naws_secret_access_key = s3cr3t\n",
			container: forbidden,
			want:      []string{`section "default" does not exist`}},
		{name: "missing equals sign", file: "[default]\naws_secret_access_key s3cr3t\n", container: forbidden,
			want: []string{"credentials has a syntax error"}},
		{name: "empty role", container: func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") },
			want: []string{"container credentials endpoint: the response has no access key"}},
		{
			name: "half a key pair does not fall back to the role", keyID: "a", container: containerRole,
			want: []string{"are not both set"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			mockProviders(t, c.file, c.container)
			t.Setenv("AWS_ACCESS_KEY_ID", c.keyID)
			o := newS3Server(t).options()
			o.Credentials = s3store.S3Credentials{}
			_, err := checkpoint.Open(t.Context(), checkpoint.Location{S3: &o}, slog.New(slog.DiscardHandler))
			text := fmt.Sprint(err)
			for _, want := range c.want {
				if !strings.Contains(text, want) || strings.Contains(text, "s3cr3t") || strings.Contains(text, "\n") {
					t.Errorf("got %q, want one line with %q and without the secret", text, want)
				}
			}
		})
	}
}

func TestS3UsesTheFirstProviderWithCredentials(t *testing.T) {
	const profiles = "[default]\naws_access_key_id = file\naws_secret_access_key = b\n[weir]\n" +
		"aws_access_key_id = named\naws_secret_access_key = b\n"
	for _, c := range []struct{ want, env, file, profile string }{
		{"env", "env", profiles, ""}, {"file", "", profiles, ""}, {"role", "", "", ""}, {"named", "env", profiles, "weir"},
	} {
		t.Run(c.want, func(t *testing.T) {
			path := mockProviders(t, c.file, containerRole)
			t.Setenv("AWS_ACCESS_KEY_ID", c.env)
			t.Setenv("AWS_SECRET_ACCESS_KEY", c.env)
			s := newS3Server(t)
			s.fault = func(_ http.ResponseWriter, r *http.Request) bool {
				if signed := r.Header.Get("Authorization"); !strings.Contains(signed, "Credential="+c.want+"/") {
					t.Errorf("the request is signed %s", signed)
				}
				return false
			}
			o := s.options()
			o.Credentials = s3store.S3Credentials{}
			if c.profile != "" {
				o.Credentials = s3store.S3Credentials{File: path, Profile: c.profile}
			}
			s.open(t, o)
		})
	}
}
