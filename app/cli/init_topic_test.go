package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/tests/kafkatest"
)

// initFrom writes the pipeline of a new topic with records, validates it, and looks for texts in it.
func (b *topicBed) initFrom(topic string, records []kafkatest.Record, want ...string) {
	b.t.Helper()
	b.CreateExactTopic(topic, 1)
	b.Produce(topic, records...)
	file := filepath.Join(b.t.TempDir(), "p.yaml")
	b.want("init "+file+" --from-topic "+topic+" --schema-registry "+b.registry.URL(), exitFine, "...")
	text, _ := os.ReadFile(file)
	if status, _, errOut := weir(b.t, "validate", file); status != exitFine || errOut != "" ||
		strings.Contains(string(text), "private") {
		b.t.Errorf("validate: status %d, %s\n%s", status, errOut, text)
	}
	for _, w := range want {
		if !strings.Contains(string(text), w) {
			b.t.Errorf("%q is not in\n%s", w, text)
		}
	}
}

func TestInitFromTopic(t *testing.T) {
	t.Setenv("WEIR__KAFKA__CLIENT_ID", "private")
	b := newTopicBed(t)
	one := func(key, value []byte) []kafkatest.Record { return []kafkatest.Record{{Key: key, Value: value}} }
	plain := func(value string) []kafkatest.Record { return one(nil, []byte(value)) }
	b.initFrom("json", plain(`{"user-id":"private","price":3,"private@example.com":1}`),
		`"user-id": 'value["user-id"]'`, "price: decimal")
	b.initFrom("text", plain("private"), "format: string")
	b.initFrom("cdc", plain(`{"op":"c","source":{},"before":null,"after":{"id":1,"name":"private"}}`),
		"envelope: debezium", "id: int")
	b.initFrom("connect", plain(`{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},`+
		`"payload":{"id":1}}`), "envelope: connect", "id: int")

	b.initFrom("avro", one(b.framed("avro-key", registry.Avro, `"string"`, "\x02k"),
		b.framed("avro-value", registry.Avro, orderSchema, "\x0e\x0eprivate")),
		"format: avro", "key_format: avro", b.registry.URL(), "id: id  # int", `timestamp: 'value["timestamp"]'`)
	b.initFrom("by-record", one(nil, b.framed("Order", registry.Avro, orderSchema, "\x0e\x00")),
		"schema: {strategy: record, record: [Order]}")
	proto := `syntax = "proto3"; message A { int32 a = 1; } message B { string b = 1; }`
	b.initFrom("proto", one(nil, b.framed("proto-value", registry.Protobuf, proto, "\x02\x02")),
		"format: protobuf", "b: b  # string")
	b.framed("empty-value", "JSON", `{"type":"object","properties":{"n":{"type":"integer"}}}`, "")
	b.initFrom("empty", nil, "format: json_schema", `"n": "n"  # int`)
	change := `{"type":"record","name":"Envelope","fields":[{"name":"before","type":["null",` + orderSchema + `]},
		{"name":"after","type":["null","Order"]},{"name":"source","type":"string"},{"name":"op","type":"string"}]}`
	b.initFrom("avro-cdc",
		one([]byte("1"), b.framed("avro-cdc-value", registry.Avro, change, "\x00\x02\x0e\x00\x00\x02c")),
		"envelope: debezium", "key_format: json", "id: id  # int")

	file := filepath.Join(t.TempDir(), "p.yaml")
	b.want("init "+file+" --from-topic avro", exitFailed, "give the registry with --schema-registry")
	b.want("init "+file+" --from-topic empty", exitFailed, "has no committed values")
	b.want("init "+file+" --from-topic json --schema-registry http://me:private@localhost", exitUsage,
		"contains credentials")
	b.want("init "+file, exitUsage, "--brokers has no effect")
	t.Setenv("WEIR__SCHEMA_REGISTRY__TOKEN", "private")
	b.want("init "+file+" --from-topic avro --schema-registry "+b.registry.URL(), exitFine, "...")
	if text, _ := os.ReadFile(file); strings.Contains(string(text), "private") ||
		!strings.Contains(string(text), "credentials came from") {
		t.Errorf("with a token:\n%s", text)
	}
}

func TestInitFromTopicWarns(t *testing.T) {
	b := newTopicBed(t)
	b.CreateExactTopic("mixed", 1)
	for _, value := range append(slices.Repeat([]string{`{"a":1}`}, 10), `{"a":1,"rare":2}`, "[1]", "not JSON") {
		b.Produce("mixed", kafkatest.Record{Value: []byte(value)})
	}
	file := filepath.Join(t.TempDir(), "p.yaml")
	status, _, errOut := weir(t, "init", file, "--from-topic", "mixed", "--brokers", b.Brokers()[0])
	text, _ := os.ReadFile(file)
	for _, want := range []string{
		"the map drops 1 of 2 fields", "give the sink from: input", "in 2 of 13 sampled records", "on_error to drop",
	} {
		if status != exitFine || !strings.Contains(errOut, want) || !strings.Contains(string(text), want) {
			t.Errorf("status %d, want %q in both\n%s\n%s", status, want, errOut, text)
		}
	}
}
