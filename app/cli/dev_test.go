package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/topology"
)

// devFiles writes a pipeline with the given operators and an input file, and returns their paths.
func devFiles(t *testing.T, onError, operators, inputName, input string) (pipeline, inputFile string) {
	t.Helper()
	dir := t.TempDir()
	pipeline, inputFile = filepath.Join(dir, "p.yaml"), filepath.Join(dir, inputName)
	text := "version: 1\njob: j\nsources: {in: {topic: in-1, format: json, " + onError + "}}\n" +
		"sinks: {out: {from: last, topic: out}}\noperators:\n" + operators
	for name, content := range map[string]string{pipeline: text, inputFile: input} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return pipeline, inputFile
}

func TestDevReadsWholeRecords(t *testing.T) {
	pipeline, input := devFiles(t, "", `
  last: {from: in, map: {"@timestamp": timestamp, p: partition, h: headers.h}}
`, "in.jsonl", `{"key":"k","value":{},"timestamp":1000,"headers":{"h":"v"},"partition":2}
{"key":"k","value":null,"partition":2}
`)
	status, out, errOut := weir(t, "dev", pipeline, "--records", "in="+input, "--within", "1d")
	if want := "out  k  {\"@timestamp\":1000,\"p\":2,\"h\":\"v\"}\nout  k  -\n"; status != exitFine || out != want {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
}

func TestDevReadsStandardInput(t *testing.T) {
	pipeline, input := devFiles(t, "time: {from: at, disorder: 1s}, key_format: int32",
		"  last: {from: in, map: {t: timestamp}}\n", "in.jsonl",
		`{"key_base64":"/////g==","value":{"at":"2026-03-01 11:00:00+01"},"timestamp":"2026-03-01 10:00"}
{"key":7,"value":{"at":"1772359201000"},"timestamp":"2026-03-02"}`)
	stdin, err := os.Open(input)
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	defer func(was *os.File) { os.Stdin = was }(os.Stdin) // the command reads the process's input
	os.Stdin = stdin
	status, out, errOut := weir(t, "dev", pipeline, "--records", "in=-")
	if want := `out -2 {"t":1772359200000} out 7 {"t":1772359201000}`; status != exitFine ||
		strings.Join(strings.Fields(out), " ") != want {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
}

func TestDevReadsUnusualNamesDownstream(t *testing.T) {
	pipeline, input := devFiles(t, "", `
  named: {from: in, map: {user-id: 'value["user-id"]', "@n": n}}
  total: {from: named, key: 'value["user-id"]', aggregate: {"a/b c": 'count_distinct(value["@n"])', last-n: 'last(value["@n"])'}}
  last: {from: total, map: {'say "x"': 'value["a/b c"]', n: 'value["last-n"]'}}
`, "in.json", `[{"user-id":"u","n":"x"},{"user-id":"u","n":"y","large":"`+strings.Repeat("x", 2<<20)+`"}]`)
	status, out, errOut := weir(t, "dev", pipeline, "--input", "in="+input)
	if want := `out  u  {"say \"x\"":1,"n":"x"}` + "\n" + `out  u  {"say \"x\"":2,"n":"y"}` +
		"\n"; status != exitFine || out != want {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
}

func TestDevEndsWithASummary(t *testing.T) {
	const operators = "  last: {from: in, key: k, window: {size: 1m}, aggregate: {n: count()}}\n"
	const records = `{"k":"a","t":600000}` + "\n" + `{"k":"a","t":0}` + "\n"
	for onLate, want := range map[string]int{"drop": exitFine, "fail": exitDecide} {
		pipeline, input := devFiles(t, "time: {from: t, disorder: 1s}, on_late: "+onLate, operators, "in.jsonl", records)
		status, _, errOut := weir(t, "dev", pipeline, "--input", "in="+input)
		if status != want || !strings.HasPrefix(errOut, "summary:\n  warning: 1 of 2 records was late for last") ||
			!strings.Contains(errOut, "example: "+input+":2: the record is late") ||
			!strings.Contains(errOut, "Set sources.in.time.disorder to 10m") {
			t.Errorf("on_late %s: status %d\n%s", onLate, status, errOut)
		}
	}
}

func TestDevNamesTheInputLine(t *testing.T) {
	const operators, records = "  last: {from: in, map: {t: timestamp, n: n + 1}}\n",
		"\ufeff{\r\n \"n\": 1, \"timestamp\": 5\r\n}\r\n\r\n{\"n\":2}\r\n{\"n\":3}\r\nno\r\n"
	pipeline, input := devFiles(t, "on_error: dead_letter, dead_letter: dead", operators, "in.jsonl", records)
	status, out, errOut := weir(t, "dev", pipeline, "--input", "in="+input, "--partitions", "2")
	if status != exitFine || strings.Count(out, "\n") != 4 || !strings.Contains(errOut, "dead letter: "+input+":7: ") ||
		strings.Count(errOut, "warning: "+pipeline+":6: operators.last.map.t: timestamp is") != 1 {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
	pipeline, input = devFiles(t, "", operators, "in.jsonl", records)
	status, _, errOut = weir(t, "dev", pipeline, "--input", "in="+input, "--partitions", "2")
	if status != exitDecide || !strings.Contains(errOut, "weir: "+input+":7: the job ended") {
		t.Errorf("status %d\n%s", status, errOut)
	}
}

func TestDevNamesAServiceThatIsDown(t *testing.T) {
	const socket = "no-such.sock"
	pipeline, input := devFiles(t, "", "  last: {from: in, call: {socket: '"+socket+"'}}\n", "in.jsonl", "{}\n")
	status, _, errOut := weir(t, "dev", pipeline, "--input", "in="+input)
	if status != exitDecide || !strings.Contains(errOut, "the service at unix:"+socket+" is unavailable") {
		t.Errorf("status %d\n%s", status, errOut)
	}
}

func TestDevEndsWithAnInfiniteWatermark(t *testing.T) {
	const operators, records = "  last: {from: in, key: id, deduplicate: {within: 1h}}\n",
		`{"id":"a","at":9000} {"id":"a","at":2000} {"id":"b","at":3000}`
	for source, want := range map[string]string{
		"time: {from: at, disorder: 1m}": "out  a  {\"id\":\"a\",\"at\":2000}\nout  b  {\"id\":\"b\",\"at\":3000}\n",
		"":                               "out  a  {\"id\":\"a\",\"at\":9000}\nout  b  {\"id\":\"b\",\"at\":3000}\n",
	} {
		pipeline, input := devFiles(t, source, operators, "in.jsonl", strings.ReplaceAll(records, " ", "\n"))
		if status, out, errOut := weir(t, "dev", pipeline, "--input", "in="+input); status != exitFine ||
			out != want || errOut != "" {
			t.Errorf("source {%s}: status %d\n%s%s", source, status, out, errOut)
		}
	}
}

func TestDevExplainsLateRecords(t *testing.T) {
	spec := topology.Spec{Sources: []topology.SourceSpec{{OnLate: "dead_letter", LateTopic: "late"}}}
	r := embedded.Record{
		Headers: []embedded.Header{
			{Key: "weir.error", Value: []byte("why")}, {Key: "weir.operator", Value: []byte("hourly")},
		},
	}
	var out strings.Builder
	writeDeadLetters(&out, spec, dev.Options{Outputs: []string{"late", "out"}},
		map[string][]embedded.Record{"late": {r}, "out": {r}})
	if want := "late record: no single input record: why (operator hourly, topic late)\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestDevPrintsEachJobWarningOnce(t *testing.T) {
	var out strings.Builder
	writeWarnings(&out, []string{"new", "new", "a\nb"})
	if want := "warning: new\nwarning: \"a\\nb\"\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestValidatePrintsWarnings(t *testing.T) {
	pipeline, _ := devFiles(t, "", "  last: {from: in, map: {t: now().Unix()}}\n", "unused", "")
	status, out, errOut := weir(t, "validate", pipeline)
	if status != exitFine || !strings.Contains(out, "fine") ||
		!strings.HasPrefix(errOut, "warning: "+pipeline+":6: operators.last.map.t: now()") {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
	status, out, errOut = weir(t, "validate", pipeline, "-o", "json")
	var verdicts []checked
	if err := json.Unmarshal([]byte(out), &verdicts); err != nil || status != exitFine || errOut != "" ||
		!verdicts[0].Valid || len(verdicts[0].Warnings) != 1 || verdicts[0].Warnings[0].Line != 6 {
		t.Errorf("status %d, error %v\n%s%s", status, err, out, errOut)
	}
}
