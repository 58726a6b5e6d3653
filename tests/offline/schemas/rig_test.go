package schemas

import (
	"encoding/binary"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
	"go.uber.org/goleak"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var wallClock = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// rig is a registry, and the jobs that use it.
type rig struct {
	t        testing.TB
	registry *embedded.Registry
	client   *sr.Client
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newRig(t testing.TB) *rig {
	registry, err := embedded.StartRegistry()
	must(t, err)
	t.Cleanup(registry.Close)
	client, err := sr.NewClient(sr.URLs(registry.URL()),
		sr.HTTPClient(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}))
	must(t, err)
	return &rig{t, registry, client}
}

// register adds a schema to a subject, and returns the prefix of its payloads.
func (r *rig) register(subject string, kind sr.SchemaType, text string) []byte {
	r.t.Helper()
	s, err := r.client.CreateSchema(r.t.Context(), subject, sr.Schema{Schema: text, Type: kind})
	must(r.t, err)
	return slices.Clip(binary.BigEndian.AppendUint32([]byte{0}, uint32(s.ID)))
}

// avro registers a schema, and returns the function that encodes values with it.
func (r *rig) avro(subject, text string) func(v any) []byte {
	r.t.Helper()
	prefix, s := r.register(subject, sr.TypeAvro, text), avro.MustParse(text)
	return func(v any) []byte {
		r.t.Helper()
		framed, err := s.AppendEncode(prefix, v)
		must(r.t, err)
		return framed
	}
}

// schemaOf returns the schema that the prefix of data names.
func (r *rig) schemaOf(data []byte) string {
	r.t.Helper()
	s, err := r.client.SchemaByID(r.t.Context(), int(binary.BigEndian.Uint32(data[1:])))
	must(r.t, err)
	return s.Schema
}

func (r *rig) readAvro(data []byte) (v any) {
	r.t.Helper()
	_, err := avro.MustParse(r.schemaOf(data)).Decode(data[5:], &v)
	must(r.t, err)
	return v
}

// parse reads the sections sources, operators and sinks, without their schemas.
func (r *rig) parse(pipeline string) (*config.Config, error) {
	settings := "version: 1\njob: shop\nkafka: {brokers: [127.0.0.1:1]}\nschema_registry: {url: " +
		r.registry.URL() + "}\n"
	return config.Parse("p.yaml", []byte(settings+pipeline), nil)
}

// load prepares a pipeline as weir run does.
func (r *rig) load(pipeline string) (*topology.Graph, error) {
	c, err := r.parse(pipeline)
	if err != nil {
		return nil, err
	}
	r.t.Cleanup(c.CloseSchemas)
	if err := c.LoadSchemas(r.t.Context(), slog.New(slog.DiscardHandler)); err != nil {
		return nil, err
	}
	return c.Graph, c.RegisterSchemas(r.t.Context())
}

func (r *rig) graph(pipeline string) *topology.Graph {
	r.t.Helper()
	g, err := r.load(pipeline)
	must(r.t, err)
	return g
}

// job is a running pipeline that reads the topic in.
type job struct {
	*offline.Job
	t testing.TB
}

func (r *rig) start(pipeline string, o offline.Options) job {
	r.t.Helper()
	o.Graph, o.Start, o.Retries = r.graph(pipeline), wallClock, true
	j, err := offline.Start(o)
	must(r.t, err)
	r.t.Cleanup(j.Close)
	return job{j, r.t}
}

func (j job) send(records ...record.Record) {
	j.t.Helper()
	for _, r := range records {
		if r.Timestamp == 0 {
			r.Timestamp = j.Now().UnixMilli()
		}
		_, err := j.Append("in", r)
		must(j.t, err)
	}
}

// run sends records and commits their results.
func (j job) run(records ...record.Record) job {
	j.t.Helper()
	j.send(records...)
	must(j.t, j.Commit(j.t.Context()))
	return j
}

func values(all ...[]byte) (records []record.Record) {
	for _, v := range all {
		records = append(records, record.Record{Value: v})
	}
	return records
}

func keyed(key, value string) record.Record {
	r := record.Record{Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	return r
}

// want compares the records of a topic, each as its key, a space and its value.
func (j job) want(topic string, want ...string) {
	j.t.Helper()
	var got []string
	for _, r := range j.Output(topic) {
		got = append(got, strings.TrimSpace(string(r.Key)+" "+string(r.Value)))
	}
	if !slices.Equal(got, want) {
		j.t.Errorf("%s has\n%s\nwant\n%s", topic, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func header(r record.Record, name string) (all []string) {
	for _, h := range r.Headers {
		if string(h.Key) == name {
			all = append(all, string(h.Value))
		}
	}
	return all
}

func wantError(t testing.TB, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got the error %v, want one with %q", err, part)
		}
	}
}
