package pipelinetest

import (
	"errors"
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/config"
)

const converting = `sources: {in: {topic: in, format: avro, key_format: int64}}
sinks: {out: {from: in, topic: out, format: protobuf, key_format: avro, partitioner: round_robin}}
`

func writeConverting(t *testing.T, tests string) string {
	t.Helper()
	path := write(t, converting, tests)
	must(t, os.WriteFile("in.avsc", []byte(`{"type":"record","name":"R","fields":[{"name":"a","type":"int"},`+
		`{"name":"b","type":"string","default":"x"}]}`), 0o600))
	return path
}

func TestSchemaMistakesAreNamed(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	const given, test = "schemas: {in: in.avsc}\n", "tests:\n- name: a\n  inputs:\n    in:\n    - "
	path := writeConverting(t, "")
	for _, c := range [][2]string{
		{test + "value: {a: 1}", "pipeline.yaml:4: sources.in.schema: format avro needs a schema; set schema_registry.url, " +
			"set file in this section, or give the trial a schema file with schemas: {in: FILE} in the test file"},
		{
			"schemas:\n  inn: in.avsc\n" + test, "a_test.yaml:2: schemas: inn: " +
				"is not a source or a sink that reads its schema from a registry, expected in",
		},
		{"schemas: {in: no.avsc}\n" + test, "a_test.yaml:1: schemas: in: the schema file cannot be read"},
		{"schemas: {in: []}\n" + test, "a_test.yaml:1: in must be a single value"},
		{given + test + "value: {a: one}", "a_test.yaml:6: in: the value does not fit the schema: "},
		{
			given + test + "{key: k, value: {a: 1}}",
			`a_test.yaml:6: in: the key does not fit key_format int64: "k" is not a 64-bit integer`,
		},
		{
			given + test + "value: {a: 1}\n  expect: {out: [{value: 1, partition: 1}]}",
			"from 0 to 0; the test's key partitions sets the count of out",
		},
	} {
		must(t, os.WriteFile(path, []byte(c[0]), 0o600))
		if _, err := Load(t.Context(), path, nil); !errors.As(err, new(*config.InvalidError)) ||
			!strings.Contains(err.Error(), c[1]) {
			t.Errorf("%q: %v, want %s", c[0], err, c[1])
		}
	}
}

func TestUpdateWritesDecodedRecords(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	path := writeConverting(t, `schemas: {in: in.avsc}
tests:
  - name: a
    partitions: {out: 2}
    inputs:
      in: [{key: 5, value: {a: 1}}, {key: 6, value: {a: 2}}]
    expect:
      out: [{key: 6, value: {a: 2, b: x}, partition: 0}]
`)
	const want = `      out:
        - {key: "5", value: {a: 1, b: x}}
        - {key: "6", value: {a: 2, b: x}, partition: 1}
`
	if got := update(t, path); !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant at the end\n%s", got, want)
	}
	passes(t, path)
}
