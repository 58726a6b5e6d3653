package trialschema

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/record"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const (
	money  = `{"type":"record","name":"Money","fields":[{"name":"cents","type":"long"}]}`
	paid   = `{"type":"record","name":"Paid","fields":[{"name":"sum","type":"Money"}]}`
	closed = `{"type":"record","name":"Closed","fields":[{"name":"why","type":"string","default":"done"}]}`
)

// start starts the schemas of a pipeline that has the file closed.avsc beside it.
func start(t testing.TB, pipeline string) (*Schemas, error) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "p.yaml")
	must(t, os.WriteFile(filepath.Join(dir, "closed.avsc"), []byte(closed), 0o600))
	must(t, os.WriteFile(file, []byte("version: 1\njob: j\ncheckpoint: {store: 'file:///unused'}\n"+pipeline), 0o600))
	local, err := config.LoadLocal(file)
	must(t, err)
	s, err := Start(t.Context(), local, Options{Advice: "%s=FILE"})
	if err == nil {
		t.Cleanup(s.Close)
	}
	return s, err
}

// deployed returns the section of a registry that fails the test unless it is only read. Its subject
// in-value has two event types, and one of them has a reference.
func deployed(t testing.TB) string {
	t.Helper()
	r, err := embedded.StartRegistry()
	must(t, err)
	t.Cleanup(r.Close)
	refs := []registry.Reference{{Name: "Money", Subject: "money", Version: 4}}
	must(t, r.Seed("money", registry.Entry{Schema: registry.Schema{Text: money}, ID: 40, Version: 4}))
	must(t, r.Seed("in-value", registry.Entry{Schema: registry.Schema{Text: paid, References: refs}, ID: 41, Version: 2}))
	must(t, r.Seed("in-value", registry.Entry{Schema: registry.Schema{Text: closed}, ID: 42, Version: 5}))
	must(t, r.Seed("text-value", registry.Entry{Schema: registry.Schema{Text: `"string"`}, ID: 43, Version: 1}))
	target, err := url.Parse(r.URL())
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Method != http.MethodGet {
			t.Errorf("the configured registry got %s %s", req.Method, req.URL)
		}
		if user, password, _ := req.BasicAuth(); user != "weir" || password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		proxy.ServeHTTP(w, req)
	}))
	t.Cleanup(server.Close)
	return "schema_registry: {url: '" + server.URL + "', username: weir, password: '${TRIAL_PASSWORD:secret}'}\n"
}

const events = `sources:
  in: {topic: in, format: avro, schema: {type_field: type}}
  old: {topic: in, format: avro, schema: {version: 2}}
  text: {topic: text, format: avro}
sinks:
  out: {from: old, topic: out, format: avro}
  all: {from: [in, text], topic: all}
`

func TestInputsHaveTheSchemasAndIDsOfTheConfiguredRegistry(t *testing.T) {
	s, err := start(t, deployed(t)+events)
	must(t, err)
	for _, c := range []struct{ source, value, want string }{
		{"in", `{"type":"Paid","sum":{"cents":3}}`, "\x00\x00\x00\x00\x29\x06"},
		{"in", ` {"sum": {"cents": 3}} `, "\x00\x00\x00\x00\x29\x06"},
		{"in", `{"type":"Closed"}`, "\x00\x00\x00\x00\x2a\x08done"},
		{"old", `{"sum":{"cents":3}}`, "\x00\x00\x00\x00\x29\x06"},
		{"text", `"a"`, "\x00\x00\x00\x00\x2b\x02a"},
		{"text", `a`, "\x00\x00\x00\x00\x2b\x02a"},
		{"text", `null`, ""},
	} {
		r := record.Record{Value: []byte(c.value)}
		if err := s.Encoder(c.source).Encode(&r, Raw{}); err != nil || string(r.Value) != c.want {
			t.Errorf("%s: got %q, error %v, want %q", c.value, r.Value, err, c.want)
		}
	}
	if text, err := s.Derived("out"); err != nil || !strings.Contains(text, `"cents"`) {
		t.Errorf("derived schema %s, error %v", text, err)
	}
}

func TestInputsThatDoNotFitAreExplained(t *testing.T) {
	s, err := start(t, deployed(t)+events)
	must(t, err)
	for value, want := range map[string]string{
		`{"type":"Closed","sum":{"cents":3}}`: "does not fit the schema: ",
		`{"other":1}`:                         "; as Paid, ",
		`{"type":"Opened"}`:                   `type: "Opened" is not an event type of the source, expected Closed or Paid`,
		`{"type":1}`:                          `type is "1", expected the name of a record`,
		`{"type"`:                             "value_base64 takes any bytes",
	} {
		if err := s.Encoder("in").Encode(&record.Record{Value: []byte(value)}, Raw{}); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %s", value, err, want)
		}
	}
}

func TestAMissingSchemaNamesItsFixes(t *testing.T) {
	const fixes, reads = "set file in this section, or give the trial a schema file with in.key=FILE",
		"sources: {in: {topic: in, key_format: avro}}\nsinks: {out: {from: in, topic: out}}\n"
	for _, c := range []struct {
		registry, password, want string
		invalid                  bool
	}{
		{"", "", "set schema_registry.url, ", true},
		{"schema_registry: {url: '${TRIAL_UNSET}'}\n", "", "TRIAL_UNSET is not set", true},
		{deployed(t), "secret", "has no subject in-key", true},
		{deployed(t), "wrong", "HTTP 401", false},
	} {
		t.Setenv("TRIAL_PASSWORD", c.password)
		_, err := start(t, c.registry+reads)
		if text := fmt.Sprint(err); !strings.Contains(text, c.want) || !strings.Contains(text, fixes) ||
			errors.As(err, new(*config.InvalidError)) != c.invalid {
			t.Errorf("%s: error %v, want %s", c.registry, err, c.want)
		}
	}
}

func TestAFileDoesNotChangeTheSubjectOfAnotherSource(t *testing.T) {
	s, err := start(t, deployed(t)+`sources:
  local: {topic: text, format: avro, schema: {file: closed.avsc}}
  text: {topic: text, format: avro}
sinks: {out: {from: [local, text], topic: out}}`)
	must(t, err)
	if latest, err := s.client.Version(t.Context(), "text-value", registry.Latest); err != nil || latest.ID != 43 {
		t.Errorf("the latest version is %+v, error %v", latest, err)
	}
}

func TestKeysWithoutSchemasStartNoRegistry(t *testing.T) {
	s, err := start(t,
		"sources: {in: {topic: in, key_format: int64}}\nsinks: {out: {from: in, topic: out, key_format: int64}}")
	must(t, err)
	r := record.Record{Key: []byte("258")}
	must(t, s.Encoder("in").Encode(&r, Raw{}))
	if plain := s.Decode(t.Context(), "out", r); s.registry != nil ||
		string(r.Key) != "\x00\x00\x00\x00\x00\x00\x01\x02" || string(plain.Key) != "258" {
		t.Errorf("registry %v, key %q, decoded %q", s.registry, r.Key, plain.Key)
	}
}

// FuzzEncode checks that the source can decode every value that the encoder accepts.
func FuzzEncode(f *testing.F) {
	s, err := start(f, deployed(f)+events)
	must(f, err)
	f.Add([]byte(`{"type":"Paid","sum":{"cents":3}}`))
	f.Add([]byte(`{"why":"\u00e9"}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		r := record.Record{Value: value, Headers: []record.Header{{Key: []byte("weir.operator"), Value: []byte("in.decode")}}}
		if s.Encoder("in").Encode(&r, Raw{}) != nil || r.Value == nil {
			return
		}
		if plain := s.Decode(t.Context(), "dead", r); !strings.Contains(string(plain.Value), `"type":"`) {
			t.Errorf("%q became %q", value, plain.Value)
		}
	})
}
