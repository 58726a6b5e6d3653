package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// schemaFiles writes a pipeline with schemas to a directory whose name looks like a variable, and
// makes its parent the working directory.
func schemaFiles(t *testing.T, records string) (pipeline string) {
	t.Helper()
	t.Setenv(asCommand, "1")
	t.Setenv("WEIR__SCHEMA_REGISTRY__TOKEN_FILE", "no-such-token")
	t.Chdir(t.TempDir())
	pipeline = filepath.Join("${dir}", "p.yaml")
	if err := os.Mkdir("${dir}", 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		pipeline: `version: 1
job: j
schema_registry: {url: "${NO_SUCH_REGISTRY}"}
sources:
  in: {topic: in, format: avro, key_format: avro, key_schema: {file: key.avsc}, on_error: dead_letter, dead_letter: dead}
sinks:
  out: {from: in, topic: out, format: protobuf, key_format: avro, schema: {framing: header}, partitioner: crc32, timestamp: n, headers: {h: s}}
`,
		"${dir}/key.avsc": `"long"`,
		"in.avsc": `{"type":"record","name":"R","fields":[{"name":"n","type":"long"},{"name":"s",` +
			`"type":"string","default":"x"}]}`,
		"in.jsonl": records,
	} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return pipeline
}

func TestDevEncodesInputsAndDecodesResults(t *testing.T) {
	pipeline := schemaFiles(t, `{"key":"7","value":{"n":1000}}
{"key":8,"value_base64":"bm8="}
{"key":"no","payload":{"n":1}}
`)
	status, out, errOut := weir(t, "dev", pipeline, "--records", "in=in.jsonl", "--schema", "in=in.avsc", "-o", "json")
	for _, want := range []string{
		`{"topic":"out","key":"7","value":"{\"n\":1000,\"s\":\"x\"}","headers":{"h":"x"},` +
			`"timestamp":"1970-01-01T00:00:01Z","partition":0}`,
		`{"topic":"dead","key":"8","value":"no",`,
		`{"topic":"dead","key":"no","value":"{\"n\":1,\"s\":\"x\"}",`,
		"dead letter: in.jsonl:2: the record has no schema ID",
		"dead letter: in.jsonl:3: key: ",
		"warning: " + pipeline + ":3: schema_registry.url: environment variable NO_SUCH_REGISTRY is not set",
	} {
		if status != exitFine || !strings.Contains(out+errOut, want) {
			t.Fatalf("status %d, want %s in\n%s%s", status, want, out, errOut)
		}
	}
}

func TestDevExplainsSchemas(t *testing.T) {
	pipeline := schemaFiles(t, "{\"n\":1}\n\n{\"n\":\"one\"}\n")
	for _, c := range []struct {
		args   string
		status int
		want   string
	}{
		{"--schema in=in.avsc --show-schema out", exitFine, "message out {"},
		{"--schema in=in.avsc --show-schema out.key", exitFine, `"long"`},
		{
			"--schema in=in.avsc --show-schema in", exitUsage,
			`--show-schema "in" is not a sink with a derived schema, expected out or out.key`,
		},
		{"--schema in=in.avsc --input in=in.jsonl", exitUsage, "weir: in.jsonl:3: the value does not fit the schema: "},
		{"--input in=in.jsonl", exitUsage, "give the trial a schema file with --schema in=FILE"},
		{"--schema in.avsc", exitUsage, "expected NAME=PATH"},
		{
			"--schema in.key=in.avsc", exitUsage,
			"--schema in.key: is not a source or a sink that reads its schema from a registry, expected in",
		},
		{"--schema in=in.jsonl", exitUsage, "--schema in: in.jsonl: "},
	} {
		if status, out, errOut := weir(t, append([]string{"dev", pipeline},
			strings.Fields(c.args)...)...); status != c.status || !strings.Contains(out+errOut, c.want) {
			t.Errorf("%s: status %d, want %s in\n%s%s", c.args, status, c.want, out, errOut)
		}
	}
}
