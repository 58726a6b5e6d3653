package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/delivertest"
	"github.com/weirstream/weir/tests/kafkatest"
)

// deliverFiles writes a pipeline with the given sinks, and an input file.
func deliverFiles(t *testing.T, sinks string) (pipeline, input string) {
	t.Helper()
	t.Setenv(asCommand, "1")
	dir := t.TempDir()
	pipeline, input = filepath.Join(dir, "pipeline.yaml"), filepath.Join(dir, "in.jsonl")
	text := "version: 1\njob: j\nsources: {in: {topic: in, format: json}, blobs: {topic: blobs}}\nsinks:\n" +
		"  other: {from: blobs, topic: other}\n" + sinks
	for name, content := range map[string]string{pipeline: text, input: "{\"n\":1}\n{\"n\":2}\n"} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return pipeline, input
}

func TestDevDelivers(t *testing.T) {
	service := delivertest.Start(t)
	pipeline, input := deliverFiles(t, `  out: {from: in, topic: out, deliver: {url: "`+service.URL+`"}}`)
	args := []string{"dev", pipeline, "--input", "in=" + input, "--input", "blobs=" + input, "--partitions", "1"}
	status, out, errOut := weir(t, args...)
	err := service.Compare("out", []kafkatest.Record{{Value: []byte(`{"n":1}`)}, {Offset: 1, Value: []byte(`{"n":2}`)}})
	if status != exitFine || err != nil || errOut != "" {
		t.Errorf("status %d, %v\n%s%s", status, err, out, errOut)
	}
	service.Answer(func([]delivertest.Event) int { return http.StatusNotFound })
	status, out, errOut = weir(t, args...)
	if status != exitFine || !strings.Contains(out, `{"n":2}`) ||
		!strings.Contains(errOut, "warning: sink out: deliver is blocked in out-0: ") {
		t.Errorf("with a service that fails: status %d\n%s%s", status, out, errOut)
	}
}

const deliverTest = `tests:
  - name: copies
    inputs: {in: [{value: {n: 1}}]}
    expect: {out: [{value: {n: 1}}]}
`

func TestTestIgnoresDeliver(t *testing.T) {
	service := delivertest.Start(t)
	pipeline, _ := deliverFiles(t, `  out: {from: in, topic: out, deliver: {url: "`+service.URL+`"}}`)
	tests := strings.TrimSuffix(pipeline, ".yaml") + "_test.yaml"
	if err := os.WriteFile(tests, []byte(deliverTest), 0o600); err != nil {
		t.Fatal(err)
	}
	status, out, errOut := weir(t, "test", tests, "--crash")
	if err := service.Compare("out", nil); status != exitFine || err != nil ||
		!strings.Contains(out+errOut, "1 of 1 test passed") {
		t.Errorf("status %d, %v\n%s%s", status, err, out, errOut)
	}
}

func TestMistakesInDeliver(t *testing.T) {
	const deliver = `deliver: {url: "http://127.0.0.1:1"}`
	for sinks, want := range map[string]string{

		"  out: {from: in, topic: out, deliver: {}}": "sinks.out.deliver.url: is missing",

		"  out: {from: in, topic: out, deliver: {socket: s, batch: 0}}": `sinks.out.deliver.batch: ` +
			`"0" is not an integer from 1`,

		"  out: {from: in, topic: out, deliver: {socket: s, lanes: 2}}": "sinks.out.deliver.lanes: unknown key",

		"  out: {from: [in, blobs], topic: out, " + deliver +
			"}": "several formats (json, raw)",
		"  a: {from: in, topic: out, " + deliver + "}\n  b: {from: in, topic: out, " + deliver +
			"}": "sinks.b.deliver: sink a already delivers",
	} {
		pipeline, _ := deliverFiles(t, sinks)
		if status, out, errOut := weir(t, "validate", pipeline); status == exitFine || !strings.Contains(out+errOut, want) {
			t.Errorf("%s: status %d, want %q\n%s%s", sinks, status, want, out, errOut)
		}
	}
}

func TestStatusShowsDeliveries(t *testing.T) {
	s := aStatus()
	s.Deliveries = []jobstatus.Delivery{
		{Sink: "mail", Topic: "mails", Records: 1000, Lag: 2},
		{Sink: "mail", Topic: "mails", Partition: 1, Records: 5, Lag: 40, Error: "status 500"},
	}
	_, got, _ := weir(t, "status", "--address", answering(t, s))
	if want := "DELIVER TOPIC RECORDS LAG BLOCKED\nmail mails 1,005 42 1 of 2\n"; !strings.Contains(squeezed(got), want) {
		t.Errorf("missing %q in:\n%s", want, got)
	}
}
