package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// copyingService emits each event's value if X-Token is token. Otherwise it echoes the request's
// secrets with status 401.
func copyingService(t *testing.T, token string) (host string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			Keys []struct{ Events []map[string]json.RawMessage }
		}
		if err := json.NewDecoder(r.Body).Decode(&call); err != nil || r.Header.Get("X-Token") != token {
			http.Error(w, fmt.Sprint(r.URL, r.Header["X-Token"], r.Header["X-Key"]), http.StatusUnauthorized)
			return
		}
		outcomes := []any{}
		for _, entry := range call.Keys {
			var results []any
			for _, e := range entry.Events {
				results = append(results, map[string]any{"value": e["value"]})
			}
			outcomes = append(outcomes, map[string]any{"state": 1, "emit": results})
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"keys": outcomes})
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// withService returns the replacements that put a call before all else in countingPipeline, and make
// the sink copies deliver.
func withService(endpoint string) []string {
	return []string{
		"-in}", "-in, format: json}",
		"  count: {from: in,", "  copy: {from: in, key: key, call: {" + endpoint + "}}\n  count: {from: copy,",
		"copies: {from: in,", "copies: {from: copy, deliver: {" + endpoint + "},",
	}
}

func TestSecretsOfAServiceAreNeverShownOrStored(t *testing.T) {
	r, token := newRig(t), filepath.Join(t.TempDir(), "token")
	file := r.file(withService(fmt.Sprintf(`url: "http://user-HUSH:word-HUSH@%s/copy?k=query-HUSH", headers: {X-Key: `+
		`key-HUSH}, header_files: {X-Token: %q}`,
		copyingService(t, "right-HUSH"), token))...)
	write := func(text string) {
		if err := os.WriteFile(token, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	show := func(want string, args ...string) {
		t.Helper()
		status, out, errOut := weir(t, args...)
		if text := squeezed(out + errOut); status != exitFine || !strings.Contains(text, want) ||
			strings.Contains(text, "HUSH") {
			t.Errorf("weir %s: status %d, want %q and no secret:\n%s", strings.Join(args, " "), status, want, text)
		}
	}
	logs := func(text string) {
		r.kafka.Until("the log line "+text, func(context.Context) error {
			if !strings.Contains(r.logged(), text) {
				return errors.New(r.logged())
			}
			return nil
		})
	}

	write("wrong-HUSH")
	r.produce(10)
	r.start("run", file)
	logs("unavailable because of a configuration problem")
	address, _ := r.address()
	show("copy: configuration problem for", "status", "--address", address)
	show(`"kind": "misconfigured"`, "status", "--address", address, "-o", "json")
	write("right-HUSH")
	r.awaitCopies()
	logs("the service is available again")
	r.await("calls of the operator and the sink", func(s jobstatus.Status) bool {
		return len(s.Services) == 2 && !slices.ContainsFunc(s.Services, func(s jobstatus.Service) bool {
			return s.Events < 10 || s.Outages != nil
		})
	})
	if err := r.instance.Stop(time.Minute); err != nil {
		t.Fatal(err)
	}

	show("savepoint v1", "savepoint", "create", file, "v1")
	for _, output := range []string{"text", "json"} {
		show("copy", "plan", file, "-o", output)
		show("copy", "savepoint", "inspect", file, "v1", "-o", output)
		show("", "config", file, "-o", output)
		show("", "validate", file, "-o", output)
	}
	for _, root := range []string{r.store, r.state, r.log} {
		err := filepath.WalkDir(root, func(name string, _ fs.DirEntry, err error) error {
			if content, _ := os.ReadFile(name); strings.Contains(string(content), "HUSH") {
				t.Errorf("%s has a secret", name)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}

	// Instances compare the plan and the stored job graph, so neither may depend on the endpoint.
	_, before, _ := weir(t, "plan", file, "-o", "json")
	r.file(withService(`url: "https://other/", socket: s.sock, timeout: 1s, batch: 7, headers: {X-New: new-HUSH}, ` +
		`tls: {server_name: a}`)...)
	if _, after, _ := weir(t, "plan", file, "-o", "json"); after != before {
		t.Errorf("the plan depends on the endpoint:\n%s\n%s", before, after)
	}
	show("copy kept", "plan", file, "--against", "savepoint:v1")
	show("count kept", "plan", file, "--against", "savepoint:v1")
}

func TestTrialRunOmitsMissingHeaderFiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pipeline.yaml")
	text := strings.NewReplacer(withService(fmt.Sprintf(`socket: s.sock, header_files: {X-Absent: %q, X-Present: %q}`,
		file+".absent", file))...).
		Replace(fmt.Sprintf(countingPipeline, "job", "127.0.0.1:1", "/unused", "/unused"))
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	local, err := config.LoadLocal(file)
	if err != nil {
		t.Fatal(err)
	}
	if text := string(local.File); strings.Contains(text, "X-Absent") || strings.Count(text, "X-Present") != 2 {
		t.Errorf("the file of the trial run:\n%s", text)
	}
	if warnings := fmt.Sprint(local.Warnings(nil)); strings.Count(warnings, "X-Absent: the file does not exist") != 2 {
		t.Errorf("warnings: %s", warnings)
	}
}
