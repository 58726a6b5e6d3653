package config

import (
	"encoding/binary"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"go.yaml.in/yaml/v3"
	"pgregory.net/rapid"

	"github.com/weirstream/weir/tests/spectest"
)

// withOperator returns a pipeline whose operator has the given keys, starting on line 8.
func withOperator(fields, keys string) string {
	return "version: 1\njob: j\nsources: {in: {topic: a, format: json, fields: {" + fields + "}}}\n" +
		"sinks: {out: {from: op, topic: b}}\noperators:\n  op:\n    from: in\n    " +
		strings.ReplaceAll(keys, "\n", "\n    ") + "\n"
}

func wantError(t *testing.T, text string, line int, want string) {
	t.Helper()
	for _, f := range faults(t, text) {
		if (line == 0 || f.Line == line) && strings.Contains(f.Message, want) {
			return
		}
	}
	t.Errorf("%.300s\ngives %v, want %q on line %d", text, faults(t, text), want, line)
}

func TestTagsAreRefused(t *testing.T) {
	for _, keys := range []string{
		"filter: ! deleted", "filter: !deleted", "filter: !!deleted", "filter: ! (a && b)", "filter: !(a && b)",
		"filter: !a && b", "filter: !a || b", "filter: !\n  deleted", `filter: ! "deleted"`, "filter: &f ! deleted",
		"filter: &f # note\n  ! deleted", "map: {é: a, 😀: ! deleted}", "map: {x: !deleted}", "map: !env {x: a}",
	} {
		text := withOperator("", keys)
		wantError(t, text, 8, "quote the value")
		wantError(t, "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n"), 8, "quote the value")
	}
	wantError(t, "x-a: &a {filter: ! deleted}\n"+withOperator("", "<<: *a"), 1, "quote the value")
	for keys, want := range map[string]string{
		`filter: "!deleted"`: "!deleted", "filter: a != 1 && !b": "a != 1 && !b", "filter: !!str deleted": "deleted",
		"filter: |-\n  !deleted": "!deleted", "filter: &f '! deleted' # !": "! deleted",
	} {
		if got := parse(t, withOperator("", keys)).Spec.Operators[0].Arg("filter").Text; got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestMergeKeysAndExtensions(t *testing.T) {
	text := "x-common: &common {b: '2', c: '3'}\nx-more: &more {c: '4', d: '5'}\n" +
		"x-top: &top {checkpoint: {keep: 7}}\n<<: *top\n" +
		withOperator("", "map:\n  a: '1'\n  <<: [*common, *more]\n  b: '6'\n  x-id: '7'")
	c := parse(t, text)
	got, want := c.Spec.Operators[0].Arg("map").Items, spectest.Pairs("a", "1", "c", "3", "d", "5", "b", "6", "x-id", "7")
	if !reflect.DeepEqual(got, want) || c.Checkpoint.Keep != 7 {
		t.Errorf("got %v", got)
	}
	schema := pipelineSchema(t)
	if err := againstSchema(schema, []byte(text)); err != nil {
		t.Error(err)
	}
	// Some editors validate without resolving merge keys.
	if err := againstSchema(schema, []byte(withOperator("", `"<<": {filter: a}`))); err != nil {
		t.Error(err)
	}
	wantError(t, "x-a: &a {filtre: a}\n"+withOperator("", "<<: *a"), 1, "did you mean filter?")
	wantError(t, withOperator("", "<<: defaults"), 8, "expected an alias of a section")
}

// TestMergesAgreeWithTheYAMLLibrary compares flattening with the library's own decoding.
func TestMergesAgreeWithTheYAMLLibrary(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var text strings.Builder
		for i := range rapid.IntRange(1, 6).Draw(t, "mappings") {
			var entries []string
			for _, key := range rapid.SliceOfDistinct(rapid.IntRange(0, 4), rapid.ID).Draw(t, "keys") {
				entries = append(entries, fmt.Sprintf("k%d: %d", key, i))
			}
			if i > 0 {
				var aliases []string
				for _, m := range rapid.SliceOfN(rapid.IntRange(0, i-1), 0, 3).Draw(t, "merged") {
					aliases = append(aliases, fmt.Sprint("*m", m))
				}
				entries = append(entries, "<<: ["+strings.Join(aliases, ", ")+"]")
			}
			fmt.Fprintf(&text, "m%d: &m%[1]d {%s}\n", i, strings.Join(rapid.Permutation(entries).Draw(t, "order"), ", "))
		}
		var got, want map[string]map[string]int
		if err := yaml.Unmarshal([]byte(text.String()), &want); err != nil {
			t.Skip(err) // the library has its own limit on aliases
		}
		if err := parseDocument("p", []byte(text.String())).root.Decode(&got); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%sgot %v, %v, want %v", text.String(), got, err, want)
		}
	})
}

func TestAliasExpansionIsBounded(t *testing.T) {
	for _, level := range []string{"[*a%[1]d, *a%[1]d, *a%[1]d]", "{<<: [*a%[1]d, *a%[1]d, *a%[1]d]}"} {
		text := "x-0: &a0 {}\n"
		for i := range 30 {
			text += fmt.Sprintf("x-%d: &a%[1]d ", i+1) + fmt.Sprintf(level, i) + "\n"
		}
		wantError(t, text+"kafka: *a30\n", 0, "exceeds 200000 keys and values")
	}
	wantError(t, "x-a: &a "+strings.Repeat("a", 1<<20)+"\njob: ["+strings.Repeat("*a,", 20)+"]", 0, "or 16MiB")
	wantError(t, "kafka: &a {<<: *a}\n", 1, "alias inside its own anchor")
	wantError(t, "kafka: &a [*a]\n", 1, "alias inside its own anchor")
}

func TestPipelineFilesAsPeopleSaveThem(t *testing.T) {
	data, err := os.ReadFile("../examples/orders/pipeline.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := string(data)
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	wide := func(order binary.AppendByteOrder, text string) string {
		var b []byte
		for _, u := range utf16.Encode([]rune(text)) {
			b = order.AppendUint16(b, u)
		}
		return string(b)
	}
	want := parse(t, text)
	for name, variant := range map[string]string{
		"BOM": "\ufeff" + text, "CRLF": crlf, "CR": strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16LE": wide(binary.LittleEndian, "\ufeff"+crlf), "UTF-16BE": wide(binary.BigEndian, "\ufeff"+text),
		"trailing spaces": strings.ReplaceAll(text, "\n", " \n"),
	} {
		if got := parse(t, variant); !reflect.DeepEqual(got.Spec, want.Spec) ||
			!reflect.DeepEqual(got.Settings(), want.Settings()) {
			t.Errorf("%s: the configuration differs", name)
		}
	}
	for _, c := range []struct {
		old, replacement string
		line             int
		want             string
	}{
		{"    topic: orders", "\ttopic: orders", 15, "indented with a tab"},
		{"    format: json", "\tformat: json", 16, "indented with a tab"},
		{"  items:", "  \titems:", 25, "indented with a tab"},
		{"version: 1", "version:\u00a01", 4, "no-break space"},
		{"job: orders", "job:\u00a0orders", 5, "no-break space"},
		{"job: orders", "job\u00a0: orders", 5, "no-break space"},
		{`"paid"`, "\"pay\xe9\"", 22, "not valid UTF-8"},
		{"job: orders", "job: \x1b[1morders", 5, "control character U+001B"},
		{"# Turns", "```yaml\n#", 1, "Markdown code fence"},
		{"# Turns", "\xff\xfe\x00\x00", 1, "UTF-32"},
		{"{orders: count()", "{@orders: count()", 32, "starts with @"},
		{`state == "paid"`, `total > 1 ? true : false`, 22, "quote the whole value"},
		{"sum(total)", "sum(max(total, 1))", 32, "quote an expression that contains a comma"},
	} {
		wantError(t, strings.Replace(text, c.old, c.replacement, 1), c.line, c.want)
	}
}

func TestFieldNames(t *testing.T) {
	c := parse(t,
		withOperator("user-id: int", `map: {"@timestamp": timestamp, user-id: 'value["user-id"]', größe: 1, a.b c: 2}`))
	if got := c.Graph.Operators[0].Out.String(); got != "the fields @timestamp int, user-id any, größe int, a.b c int" {
		t.Errorf("got %s", got)
	}
	wantError(t, withOperator("user-id: int", "filter: user-id > 1"), 8, `write value["user-id"]`)
	wantError(t, withOperator("a: int", `map: {at: "indoor"}`), 8, `write '"indoor"' for a string`)
	for name, want := range map[string]string{
		`""`: "empty", `"a\n"`: "control", `"a "`: "space", strings.Repeat("a", 1001): "longer",
	} {
		wantError(t, withOperator("", "map: {"+name+": a}"), 8, want)
	}
}

func TestDaysInEveryLayer(t *testing.T) {
	t.Setenv("WEIR__RESTART__MAX_PAUSE", "2w")
	text := "kafka: {transaction_timeout: 1d}\n" + withOperator("", "key: a\naggregate: {n: count()}\nttl: 1d12h")
	c := parse(t, text, "--shutdown-timeout=7d")
	got := []time.Duration{
		c.Kafka.TransactionTimeout, c.Graph.Operators[0].State.Life.TTL, c.ShutdownTimeout, c.Restart.Max,
	}
	if fmt.Sprint(got) != "[24h0m0s 36h0m0s 168h0m0s 336h0m0s]" {
		t.Errorf("got %v", got)
	}
	if err := againstSchema(pipelineSchema(t), []byte(text)); err != nil {
		t.Error(err)
	}
}
