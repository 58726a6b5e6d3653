package config

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/schema/registry"
)

func parseRegistry(section string) (*Config, error) {
	return Parse("p.yaml", []byte("version: 1\njob: j\nsources: {in: {topic: in}}\nsinks: {out: {from: in, topic: out}}\nschema_registry: "+section), nil)
}

func TestSchemaRegistryMistakes(t *testing.T) {
	for section, want := range map[string]string{
		`{url: "https://me:hunter2@host"}`:                            "schema_registry.url: contains credentials",
		`{url: "https://me:hunter2,x@host"}`:                          "schema_registry.url: contains credentials",
		`{url: "https://host?token=hunter2"}`:                         "schema_registry.url: has a query",
		`{url: "host:8081"}`:                                          "schema_registry.url: is not a valid URL",
		`{token: hunter2}`:                                            "schema_registry.url: is missing",
		`{url: "http://h", password: hunter2}`:                        "schema_registry.username: is missing",
		`{url: "http://h", username: me}`:                             "schema_registry.password: is missing",
		`{url: "http://h", token: Bearer hunter2}`:                    "schema_registry.token: must be one line",
		`{url: "http://h", username: a, password: b, token: hunter2}`: "schema_registry.token: conflicts",
		`{url: "http://h", tls: {server_name: h}}`:                    "expected https://",
		`{url: "https://h", tls: {ca: absent.pem}}`:                   "schema_registry.tls.ca: cannot be read",
	} {
		c, err := parseRegistry(section)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", section, err, want)
		}
		if shown := fmt.Sprint(err, c.Settings()); strings.Contains(shown, "hunter2") {
			t.Errorf("%s: the secret is shown in %s", section, shown)
		}
	}
}

func TestSchemaRegistryClient(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user == "me" && password == "hunter2" {
			fmt.Fprint(w, `{"schema":"\"int\""}`)
		}
	}))
	defer server.Close()
	ca, password := filepath.Join(t.TempDir(), "ca"), filepath.Join(t.TempDir(), "password")
	for file, content := range map[string][]byte{
		ca: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), password: []byte("before\n"),
	} {
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := parseRegistry(fmt.Sprintf("{url: %q, username: me, password_file: %q, timeout: 1m, tls: {ca: %q}}", server.URL, password, ca))
	if err != nil {
		t.Fatal(err)
	}
	client, err := c.SchemaRegistry.Client()
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := os.WriteFile(password, []byte("hunter2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := client.ByID(t.Context(), registry.ID{Number: 1}); err != nil {
		t.Error(err)
	}
	if client, err := new(SchemaRegistry).Client(); client != nil || err != nil {
		t.Errorf("without a URL: got %v and %v", client, err)
	}
}
