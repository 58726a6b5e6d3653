package call_test

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

func TestAResultIsAddedOnlyToAValidObject(t *testing.T) {
	c, err := config.Parse("job.yaml", []byte(`version: 1
job: j
sources: {in: {topic: in, format: json, on_error: drop}}
operators: {f: {from: in, on_error: drop, apply: {function: weir-watermark, args: "true", into: b}}}
sinks: {out: {from: f, topic: out}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	job, err := offline.Start(offline.Options{Graph: c.Graph})
	if err != nil {
		t.Fatal(err)
	}
	defer job.Close()

	for _, value := range []string{
		`{"a":1}`, `{"b":1,"a":2}`, `{"\u0062":1}`, `{ }`, ` {"a":{"b":1}} `, `{"a":}`, `{"a":1}}`, `[{}]`, `{"a":3}`,
	} {
		if _, err := job.Append("in", record.Record{Value: []byte(value)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := job.Finish(t.Context()); err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, r := range job.Output("out") {
		got = append(got, string(r.Value))
	}
	want := []string{
		`{"a":1,"b":null}`, `{"b":null,"a":2}`, `{"\u0062":null}`, `{"b":null }`, ` {"a":{"b":1},"b":null} `,
		`{"a":3,"b":null}`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
