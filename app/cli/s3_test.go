package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestS3RefusesTheKey: a job and a command that inspects its checkpoints end with one line that
// names the key, and not the secret.
func TestS3RefusesTheKey(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>SignatureDoesNotMatch</Code><Message>no</Message></Error>")
	}))
	defer server.Close()
	dir := t.TempDir()
	file, secret := filepath.Join(dir, "pipeline.yaml"), filepath.Join(dir, "secret")
	pipeline := fmt.Sprintf(`version: 1
job: views
checkpoint:
  store: s3://bucket/weir
  s3: {endpoint: "%s", region: here, access_key: someone, secret_key_file: %s}
state: {dir: %s}
http: {listen: "off"}
sources: {views: {topic: in, format: json}}
sinks: {out: {from: views, topic: out, format: json}}
`, server.URL, secret, dir)
	for name, text := range map[string]string{file: pipeline, secret: "hush\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{{"run", file}, {"checkpoint", "list", file}} {
		var out, errOut strings.Builder
		status := Run(t.Context(), Program{}, args, &out, &errOut)
		text := errOut.String()
		if status != exitFailed || !strings.Contains(text, "checkpoint.s3.secret_key") ||
			strings.Count(text, "\n") != 1 || strings.Contains(text, "hush") {
			t.Errorf("%v: status %d\n%s", args, status, text)
		}
	}
	var out, errOut strings.Builder
	if status := Run(t.Context(), Program{}, []string{"config", file}, &out, &errOut); status != exitFine ||
		strings.Contains(out.String(), "hush") ||
		strings.Contains(out.String(), "someone") {
		t.Errorf("status %d %s\n%s", status, errOut.String(), out.String())
	}
}
