package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
)

// keysAndValues returns a record for each pair of texts. An empty text is null.
func keysAndValues(texts ...string) (records []kafkatest.Record) {
	for i := 0; i < len(texts); i += 2 {
		records = append(records,
			kafkatest.Record{Key: append([]byte(nil), texts[i]...), Value: append([]byte(nil), texts[i+1]...)})
	}
	return records
}

// runToEnd returns the arguments that run a job up to the end of its input.
func runToEnd(t *testing.T, file string) string {
	t.Setenv("WEIR__HTTP__LISTEN", "off")
	t.Setenv("WEIR__STATE__DIR", t.TempDir())
	return "run " + file + " --until=end --parallelism=1 --checkpoint-store=file://" + t.TempDir()
}

func TestTheScriptOfATopicCopiesItsRows(t *testing.T) {
	b := newTopicBed(t)
	avro := func(subject, schema, payload string) string {
		return string(b.framed(subject, registry.Avro, schema, payload))
	}
	const (
		order     = `{"id":"private","buyer":{"n":1},"total":1.50,"at":"2026-01-31 08:00:00.000001","tags":["a"]}`
		forms     = `{"a":"2026-01-31T08:00:00Z","b":"2026-01-31 08:00:00","ts":1767225600000,"price":"1.50"}`
		keySchema = `{"type":"record","name":"K","fields":[{"name":"id","type":"int"}]}`
		event     = `{"type":"record","name":"Envelope","fields":[{"name":"before","type":["null",` + orderSchema + `]},
			{"name":"after","type":["null","Order"]},{"name":"source","type":"string"},{"name":"op","type":"string"}]}`
		fields = `[{"field":"id","type":"int32"},{"field":"day","type":"int32","name":"io.debezium.time.Date"},
			{"field":"n","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]`
		microTime = `{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[{"field":"t",
			"type":"int64","name":"io.debezium.time.MicroTime"}]}]},"payload":{"op":"c","source":{},"after":`
		encoded, decoded = `{"id":1,"day":1,"n":"AJY="}`, `{"id":1} {"id":1,"day":"1970-01-02","n":1.50}`
		seven            = `{"id":7,"timestamp":""}`
	)
	proto := b.framed("proto-value", registry.Protobuf, `syntax = "proto3"; message A { int32 a = 1; }`, "\x00\x08\x05")
	jsonSchema := func(subject, value string) string {
		return string(b.framed(subject, registry.JSON, `{"type":"object","properties":{"n":{"type":"integer"}}}`, value))
	}

	for topic, c := range map[string]struct {
		records []string
		// declares is a part of the script, and copied a part of the output.
		declares, copied string
	}{
		"shop.orders": {[]string{"private", order}, "buyer ROW<`n` BIGINT>", "private " + order},
		"forms":       {[]string{forms, forms}, "ts TIMESTAMP_LTZ(3)", forms + " " + forms},
		"numbered":    {[]string{"7", `{"id":7}`}, "'key.format' = 'csv'", `7 {"id":7}`},
		"other-key":   {[]string{`{"id":1}`, `{"id":2}`}, "key_id BIGINT", `{"id":1} {"id":2}`},
		"table":       {[]string{"b", "", "a", `{"n":1}`}, "PRIMARY KEY (record_key)", `a {"n":1}`},
		"text":        {[]string{"k", "private"}, "line STRING", "k private"},
		"cdc": {
			[]string{`{"id":1}`, `{"op":"c","source":{},"after":{"id":1,"name":"private"}}`},
			"'debezium-json'", `{"id":1} {"id":1,"name":"private"}`,
		},
		"cdc-schema": {[]string{`{"id":1}`, `{"schema":{"type":"struct","fields":[{"field":"after","type":"struct",` +
			`"fields":` + fields + `}]},"payload":{"op":"c","source":{},"after":` + encoded + `}}`}, "day DATE", decoded},
		"connect": {
			[]string{`{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},"payload":{"id":1}}`,
				`{"schema":{"type":"struct","fields":` + fields + `},"payload":` + encoded + `}`}, "'flattened'", decoded,
		},
		"flattened": {
			[]string{`{"id":2}`, "null", `{"id":1}`, `{"id":1,"price":"1.50","ts":1767225600000001,"__deleted":"false"}`},
			"'weir.encoding.decimal' = 'string'", `{"id":1,"price":1.50,"ts":"2026-01-01 00:00:00.000001",`,
		},
		"fine-key": {
			[]string{`{"t":1}`, microTime + `{"t":1}}}`, `{"t":2}`, microTime + `{"t":2}}}`},
			"t STRING", `{"t":"00:00:00.000001"} {"t":"00:00:00.000001"}`,
		},
		"avro": {
			[]string{avro("avro-key", keySchema, "\x0e"), avro("avro-value", orderSchema, "\x0e\x00")},
			"'key.format' = 'avro-confluent'", `{"id":7} ` + seven,
		},
		"word-key": {
			[]string{avro("word-key-key", `"string"`, "\x02k"), avro("word-key-value", orderSchema, "\x0e\x00")},
			"record_key BYTES", seven,
		},
		"by-record": {[]string{"", avro("Order", orderSchema, "\x0e\x00")}, "'weir.schema.record' = 'Order'", seven},
		"avro-cdc": {
			[]string{avro("avro-cdc-key", keySchema, "\x0e"), avro("avro-cdc-value", event, "\x00\x02\x0e\x00\x00\x02c")},
			"'debezium-avro-confluent'", `{"id":7} ` + seven,
		},
		"text-key": {
			[]string{"7", avro("text-key-value", event, "\x00\x02\x0e\x00\x00\x02c")}, "PRIMARY KEY (id)", "7 " + seven,
		},
		"proto": {[]string{"", string(proto)}, "'proto-registry'", `{"a":5}`},
		"json-schema": {
			[]string{jsonSchema("json-schema-key", `{"n":7}`), jsonSchema("json-schema-value", `{"n":7}`)},
			"'key.format' = 'json-registry'", `{"n":7} {"n":7}`,
		},
	} {
		t.Run(topic, func(t *testing.T) {
			if topic != "shop.orders" {
				testrun.Slow(t)
			}
			b := &topicBed{b.Endpoint, t, b.registry}
			b.CreateExactTopic(topic, 1)
			b.CreateExactTopic(topic+"-copy", 1)
			b.Produce(topic, keysAndValues(c.records...)...)
			file := filepath.Join(t.TempDir(), "job.sql")
			said := b.want("init "+file+" --from-topic "+topic+" --schema-registry "+b.registry.URL(), exitFine, "...")
			text, _ := os.ReadFile(file)
			if !strings.Contains(string(text), c.declares) || strings.Contains(string(text), "private") {
				t.Fatalf("want %q and no value in\n%s", c.declares, text)
			}

			_, job, _ := strings.Cut(said, "weir validate ")
			b.want(runToEnd(t, job), exitFine, "...")
			got := b.want("tail --keys "+topic+"-copy", exitFine, "...")
			if !strings.Contains(strings.Join(strings.Fields(got), " "), c.copied) {
				t.Errorf("the copy is %s, want %s\n%s", got, c.copied, text)
			}
		})
	}
}

func TestThePrintedCommandShowsTheBadRecord(t *testing.T) {
	b := newTopicBed(t)
	b.CreateExactTopic("-in", 1)
	b.CreateExactTopic("out", 1)
	b.Produce("-in", keysAndValues("a", `{"n":1}`, "its-key", `{"n":"ten"}`, "c", `{"n":3}`)...)
	const table = "CREATE TABLE t (n INT) WITH ('connector' = 'kafka', 'topic' = '-in', 'format' = 'json');"
	file := b.write("job.sql", table+"CREATE TABLE o WITH ('topic' = 'out') LIKE t; INSERT INTO o SELECT n + 1 FROM t")

	for _, args := range [][]string{
		strings.Fields(runToEnd(t, file) + " --job=shop"), {"sql", table + "SELECT n FROM t", "--final"},
	} {
		status, _, errOut := weir(t, append(args, "--brokers", b.Brokers()[0])...)
		_, command, _ := strings.Cut(errOut, "to see the record: weir ")
		command, _, _ = strings.Cut(command, "\n")
		_, out, failure := weir(t, strings.Fields(command)...)
		if status != exitDecide || strings.Count(out, "\n") != 1 || !strings.Contains(out, "its-key") {
			t.Errorf("status %d\n%s\n%s%s", status, errOut, out, failure)
		}
	}
	b.want("tail out --partition 0 --offset 99", exitFailed, "no committed record at offset 99")
	b.want("tail out --offset 0", exitUsage, "give --partition")
}
