package schemas

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// loadScript prepares the script in a file as weir run does.
func loadScript(t *testing.T, file, script string) (*topology.Graph, error) {
	t.Helper()
	c, err := config.Parse(file, []byte(script+"\nSET 'pipeline.name' = 'shop'; SET 'weir.order' = 'arrival';"), nil)
	if err != nil {
		return nil, err
	}
	t.Cleanup(c.CloseSchemas)
	if err := c.LoadSchemas(t.Context(), slog.New(slog.DiscardHandler)); err != nil {
		return nil, err
	}
	return c.Graph, c.RegisterSchemas(t.Context())
}

func startScript(t *testing.T, file, script string) job {
	t.Helper()
	g, err := loadScript(t, file, script)
	must(t, err)
	j, err := offline.Start(offline.Options{Graph: g, Start: wallClock, Retries: true})
	must(t, err)
	t.Cleanup(j.Close)
	return job{j, t}
}

// table returns a CREATE TABLE for the topic of the same name.
func table(name, columns, options string) string {
	connector := "kafka"
	if strings.Contains(columns, "PRIMARY KEY") {
		connector = "upsert-kafka"
	}
	return fmt.Sprintf("CREATE TABLE `%s` %s WITH ('connector' = '%s', 'topic' = '%[1]s', %[4]s);\n",
		name, columns, connector, options)
}

const (
	flowSchema = `syntax = "proto3"; message Flow { uint32 kind = 1; uint64 size = 9; }`
	flowFormat = `'format' = 'protobuf', 'protobuf.schema' = '` + flowSchema + `'`
	delimited  = ", 'weir.schema.framing' = 'delimited'"
	toDead     = ", 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead'"
	// flow has the kind 1 and the size 2000.
	flow       = "\x08\x01\x48\xd0\x0f"
	copyToJSON = "CREATE TABLE o WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json') AS SELECT * FROM `in`;"
)

func TestAMessageMayHaveItsLengthInFront(t *testing.T) {
	input := values([]byte("\x05"+flow), []byte{0})
	const first, second = `{"kind":1,"size":2000}`, `{"kind":0,"size":0}`

	j := startScript(t, "job.sql", table("in", "", flowFormat+delimited)+copyToJSON+
		"CREATE TABLE again WITH ('topic' = 'again') LIKE `in`; INSERT INTO again SELECT * FROM `in`;").run(input...)
	j.want("out", first, second)
	j.want("again", "\x05"+flow, "\x00")

	// A copy keeps the unknown field 2.
	const section = `format: protobuf, schema: {framing: delimited, text: '` + flowSchema + `'}`
	j = newRig(t).start("sources: {in: {topic: in, "+section+"}}\nsinks: {out: {from: in, topic: out, format: json}, "+
		"again: {from: in, topic: again, "+section+"}}", offline.Options{})
	j.run(append(input, values([]byte("\x02\x10\x07"))...)...).want("out", first, second, second)
	j.want("again", "\x05"+flow, "\x00", "\x02\x10\x07")
}

func TestAnotherFramingIsARecordErrorThatNamesIt(t *testing.T) {
	r := newRig(t)
	r.register("in-value", sr.TypeProtobuf, flowSchema)
	registered := "'format' = 'proto-registry', 'proto-registry.url' = '" + r.registry.URL() + "'"
	glue := "\x03\x00" + strings.Repeat("u", 16) + flow
	for _, c := range []struct{ options, value, header, want string }{
		{flowFormat + delimited, "\x05" + flow + "\x05" + flow, "", "has 2 messages"},
		{flowFormat + delimited, "\x06" + flow, "", "does not begin with the length"},
		{flowFormat + delimited, flow, "", "'weir.schema.framing' = 'none'"},
		{flowFormat, "\x05" + flow, "", "'weir.schema.framing' = 'delimited'"},
		{flowFormat, "\x00\x00\x00\x00\x01\x00" + flow, "", "proto-registry"},
		{flowFormat, glue, "", "AWS Glue"},
		{registered, glue, "", "AWS Glue"},
		{registered, flow, "apicurio.value.globalId", "Apicurio"},
		{registered, "\x00\x00\x00\x00\x00\x00\x00\x00\x07" + flow, "", "Apicurio"},
		{flowFormat, "\x48\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", "", "cannot be read as BIGINT"},
	} {
		in := record.Record{Value: []byte(c.value)}
		if c.header != "" {
			in.Headers = []record.Header{{Key: []byte(c.header), Value: []byte{7}}}
		}
		j := startScript(t, "job.sql", table("in", "(kind INT, size BIGINT)", c.options+toDead)+copyToJSON).run(in)
		j.want("out")
		dead := j.Output("dead")
		says := func(h record.Header) bool { return bytes.Contains(h.Value, []byte(c.want)) }
		if len(dead) != 1 || !slices.ContainsFunc(dead[0].Headers, says) {
			t.Errorf("%q: want a dead letter with %q, got %d", c.value, c.want, len(dead))
		}
	}
}

func TestColumnsThatDoNotFitTheSchemaAreRefused(t *testing.T) {
	const format = `'format' = 'protobuf', 'protobuf.schema' = 'syntax = "proto2"; import "google/protobuf/duration.proto";
message M { required int64 n = 1; optional string s = 2; optional M m = 3; optional google.protobuf.Duration d = 4; }'`
	const jsonSchema = `'format' = 'json-registry', 'json-registry.schema' = '{"properties":{"n":{"type":"integer"}}}'`
	for _, c := range []struct{ columns, options, want string }{
		{"n BIGINT,\nss STRING", format, "job.sql:2:1: sources.in.schema.columns.ss: the schema has no field ss"},
		{"n STRING", format, "the type of n does not fit the schema; declare it as BIGINT"},
		{"n TIMESTAMP(3)", format, "declare it as BIGINT"},
		{"s BYTES", format, "declare it as STRING"},
		{"d INTERVAL DAY TO SECOND", format, "declare it as DECIMAL(21,9)"},
		{"m ROW<m ROW<s INT>>", format, "the type of m.m.s"},
		{"n BOOLEAN", jsonSchema, "declare it as BIGINT"},
		{"n INT", "'format' = 'protobuf', 'protobuf.message-class-name' = 'a.B'", "name a .proto file in 'weir.schema.file'"},
		{"n INT", format + ", 'protobuf.message-class-name' = 'a.B'", "the schema has no message a.B; it has M"},
		{"n INT", jsonSchema + delimited, "only for the format protobuf"},
	} {
		_, err := loadScript(t, "job.sql", table("in", "("+c.columns+")", c.options)+copyToJSON)
		wantError(t, err, c.want)
	}

	for columns, want := range map[string]string{
		"n DOUBLE": "n: the stream has a float", "s STRING": "n: the schema requires the field",
		"n INT, x INT": "the schema has no field x", "n INT, d INTERVAL DAY TO SECOND": "declare it as DECIMAL(21,9)",
	} {
		_, err := loadScript(t, "job.sql", table("in", "("+columns+")", "'format' = 'json'")+
			table("out", "("+columns+")", format)+"INSERT INTO `out` SELECT * FROM `in`;")
		wantError(t, err, "job.sql:2:", want)
	}
}

func TestAFileHasImportsAndAJavaName(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"money.proto": `syntax = "proto2"; package shop; message Money { optional int64 cents = 1 [default = 5]; }`,
		"order.proto": `syntax = "proto2"; package shop; option java_package = "com.example"; import "money.proto";
			message Other { optional string note = 1; } message Order { optional Money total = 1; }`,
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for options, want := range map[string][]string{
		"'shop.Order'":                   {`{"total":null}`, `{"total":{"cents":null}}`},
		"'com.example.OrderProto$Order'": {`{"total":null}`, `{"total":{"cents":null}}`},
		"'com.example.Order', 'protobuf.read-default-values' = 'true'": {`{"total":{"cents":5}}`, `{"total":{"cents":5}}`},
	} {
		options = "'format' = 'protobuf', 'weir.schema.file' = 'order.proto', 'protobuf.message-class-name' = " + options
		j := startScript(t, filepath.Join(dir, "job.sql"), table("in", "", options)+copyToJSON)
		j.run(values([]byte{}, []byte("\x0a\x00"))...).want("out", want...)
	}
}

// The key 0 and a row of defaults have no bytes, and must become neither a null key nor a tombstone.
func TestAnUpsertTableIsReadBackAsItWasWritten(t *testing.T) {
	const columns = "(kind INT, size DECIMAL(20,0), PRIMARY KEY (kind) NOT ENFORCED)"
	const plain = "'key.format' = 'json', 'format' = 'json'"
	const bare = flowFormat + `, 'key.format' = 'protobuf',
		'key.protobuf.schema' = 'syntax = "proto3"; message K { int32 kind = 1; }'`
	changes := []record.Record{
		keyed(`{"kind":0}`, `{"kind":0,"size":0}`), keyed(`{"kind":7}`, `{"kind":7,"size":18446744073709551615}`),
		keyed(`{"kind":0}`, ""),
	}
	for _, format := range []string{"protobuf", "delimited", "proto-registry", "protobuf-confluent", "json-registry"} {
		t.Run(format, func(t *testing.T) {
			options := fmt.Sprintf("'format' = '%s', 'key.format' = '%[1]s', '%[1]s.url' = '%s', "+
				"'weir.schema.subject' = 'rows', 'weir.key_schema.subject' = 'keys'", format, newRig(t).registry.URL())
			switch format {
			case "protobuf":
				options = bare
			case "delimited":
				options = bare + delimited + ", 'weir.key_schema.framing' = 'delimited'"
			}

			const insert = "INSERT INTO `out` SELECT * FROM `in`;"
			writer := startScript(t, "job.sql", table("in", columns, plain)+table("out", columns, options)+insert)
			reader := startScript(t, "job.sql", table("in", columns, options)+table("out", columns, plain)+insert)
			for _, change := range changes {
				written := writer.run(change).Output("out")
				last := written[len(written)-1]
				reader.run(record.Record{Key: last.Key, Value: last.Value})
			}
			reader.want("out", `{"kind":0} {"kind":0,"size":0}`,
				`{"kind":7} {"kind":7,"size":18446744073709551615}`, `{"kind":0}`)
		})
	}
}

func TestColumnsFollowTheirFieldsThroughTheVersionsOfASubject(t *testing.T) {
	r := newRig(t)
	const start = `syntax = "proto3"; enum E { A = 0; B = 1; } message M { E e = 1; `
	older := append(r.register("in-value", sr.TypeProtobuf, start+"}"), 0)
	newer := append(r.register("in-value", sr.TypeProtobuf, start+"E added = 2; repeated E all = 3; }"), 0)
	j := startScript(t, "job.sql", table("in", "(e INT, added INT, `all` ARRAY<STRING>)",
		"'format' = 'proto-registry', 'proto-registry.url' = '"+r.registry.URL()+"'")+copyToJSON)
	j.run(values(slices.Concat(older, []byte("\x08\x01")), slices.Concat(newer, []byte("\x10\x01\x18\x01")))...)
	j.want("out", `{"e":1,"added":0,"all":[]}`, `{"e":0,"added":1,"all":["B"]}`)
}

func TestANullLeavesAPlainFieldUnsetExceptInAKey(t *testing.T) {
	const insert = "INSERT INTO `out` SELECT * FROM `in`;"
	in := table("in", "(kind INT, size BIGINT)", "'format' = 'json'"+toDead)
	input := values([]byte(`{"size":2}`), []byte(`{"kind":-1}`), []byte(`{"kind":1,"size":null}`))
	for _, c := range []struct {
		columns, options string
		want             []string
	}{
		{"kind INT", flowFormat, []string{"\x48\x02", "\x08\x01"}},
		{"kind INT NOT NULL", flowFormat, []string{"\x08\x01"}},
		// A null would get the key of the row with the kind 0.
		{"kind INT", "'format' = 'json', 'key.fields' = 'kind', 'key.format' = 'protobuf', 'key.protobuf.schema' = '" +
			flowSchema + "'", []string{"\x08\x01 " + `{"kind":1,"size":null}`}},
	} {
		j := startScript(t, "job.sql", in+table("out", "("+c.columns+", size BIGINT)", c.options)+insert)
		j.run(input...).want("out", c.want...)
		if got, want := len(j.Output("dead")), len(input)-len(c.want); got != want {
			t.Errorf("%s: got %d dead letters, want %d", c.columns, got, want)
		}
	}
}
