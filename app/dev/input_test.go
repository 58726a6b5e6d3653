package dev

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func mustParse(t *testing.T, f File, text string, partitions int32) *Input {
	t.Helper()
	in, err := parse(f, []byte(text), partitions)
	if err != nil {
		t.Fatal(err)
	}
	return in
}

// describe lists the records of partition 0 as "LINE KEY=VALUE", or "LINE VALUE" without a key.
func describe(in *Input) (list []string) {
	for i, r := range in.records {
		key := ""
		if r.Key != nil {
			key = string(r.Key) + "="
		}
		list = append(list, fmt.Sprintf("%d %s%s", in.lines[0][i], key, r.Value))
	}
	return list
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	const a, b = `{"a":1}`, `{"a":2.50}`
	for _, c := range []struct {
		name, path, text string
		want             []string
		warning          string
	}{
		{"BOM and CRLF", "f.jsonl", "\ufeff" + a + "\r\n" + b, []string{"1 " + a, "2 " + b}, ""},
		{"CR", "f.jsonl", a + "\r" + b + "\r", []string{"1 " + a, "2 " + b}, ""},
		{"UTF-16", "f.jsonl", "\xff\xfe{\x00}\x00\r\x00\n\x00", []string{"1 {}"}, ""},
		{"blank lines", "f.jsonl", "\n" + a + "\n \t\n" + b + "\n\n", []string{"2 " + a, "4 " + b}, ""},
		{"no indentation", "f.jsonl", "{\"a\":[\n" + a + "\n]}\n" + b, []string{`1 {"a":[` + a + "]}", "4 " + b}, ""},
		{"text behind an object", "f.jsonl", a + `,"b":2}`, []string{"1 " + a + `,"b":2}`}, ""},
		{"array of any values", "f.json", `[1,"],", [2],null]`, []string{"1 1", `1 "],"`, "1 [2]", "1 null"}, ""},
		{"spacing is kept", "f.jsonl", `{"a": 1}`, []string{`1 {"a": 1}`}, ""},
		{"pretty-printed", "f.jsonl", "{\n  \"a\": 1\n}\n{\"a\":\n\n2.50}\n" + a, []string{"1 " + a, "4 " + b, "7 " + a}, ""},
		{"array", "f.JSON", "[" + a + ",\n\n " + b + "]", []string{"1 " + a, "3 " + b}, ""},
		{"empty array", "f.json", "[]\n", nil, ""},
		{"array on one line", "f.json", "[" + a + "]\n", []string{"1 " + a}, ""},
		{"pretty array in JSON Lines", "f.jsonl", "[\n" + a + "\n]\n", []string{"2 " + a}, ""},
		{
			"array as a record", "f.jsonl", "[" + a + "]\n", []string{"1 [" + a + "]"},
			"f.jsonl:1: the only line is a JSON array",
		},
		{"arrays as records", "f.json", "[1]\n[2]\n", []string{"1 [1]", "2 [2]"}, ""},
		{"truncated line", "f.jsonl", "{\"a\":\n" + a + "\n" + b, []string{`1 {"a":`, "2 " + a, "3 " + b}, ""},
		{"lone brace", "f.jsonl", "{\n" + a, []string{"1 {", "2 " + a}, ""},
		{
			"damaged pretty object", "f.jsonl", "{\n \"a\": 1,\n}\n{\n \"a\": 1\n}",
			[]string{"1 {\n \"a\": 1,\n}", "4 " + a}, "",
		},
		{
			"invalid lines", "f.jsonl", "no\n\"M\xfcller\"\n\x00\x00\x07{}",
			[]string{"1 no", "2 \"M\xfcller\"", "3 \x00\x00\x07{}"}, "",
		},
		{"tab in JSON Lines", "f.jsonl", "a\tb\n", []string{"1 a\tb"}, ""},
		{"keys", "f.tsv", "\ufeffk\t[\t]\r\n\t\n\tempty key\n", []string{"1 k=[\t]", "3 =empty key"}, ""},
		{"third column", "f.tsv", "k\t1\tw\n", []string{"1 k=1\tw"}, "f.tsv:1: the line has more than two columns"},
		{"no tab", "f.tsv", "k;1\nk;2\n", []string{"1 k;1", "2 k;2"}, "f.tsv:1: the line has no tab"},
		{"space in a key", "f.tsv", "k \t1\n", []string{"1 k =1"}, "f.tsv:1: the key starts or ends with a space"},
		{"JSON strings", "f.tsv", "\"k\"\t\"{}\"\n", []string{`1 "k"="{}"`}, ""},
	} {
		in := mustParse(t, File{Path: c.path, JSON: true}, c.text, 1)
		if got := describe(in); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if len(in.Warnings) != min(len(c.warning), 1) || !strings.HasPrefix(strings.Join(in.Warnings, ""), c.warning) {
			t.Errorf("%s: warnings %q, want %q", c.name, in.Warnings, c.warning)
		}
	}
}

func TestTheTextNullInATableIsNoTombstone(t *testing.T) {
	for table, want := range map[bool]string{true: "f.tsv:2: the text null is a value and not a tombstone", false: ""} {
		in := mustParse(t, File{Path: "f.tsv", JSON: true, Table: table}, "a\t{}\na\tnull\nb\tnull\n", 1)
		if len(in.Warnings) != min(len(want), 1) || !strings.HasPrefix(strings.Join(in.Warnings, ""), want) {
			t.Errorf("table %v: warnings %q, want %q", table, in.Warnings, want)
		}
	}
}

func TestLinesOfOtherFormatsAreNotJoined(t *testing.T) {
	if got := describe(mustParse(t, File{Path: "f.txt"}, "[\n1\n]\n", 1)); !slices.Equal(got,
		[]string{"1 [", "2 1", "3 ]"}) {
		t.Errorf("got %q", got)
	}
}

// TestJSONLayoutsGiveTheSameRecords writes the same objects with encoding/json in several layouts.
func TestJSONLayoutsGiveTheSameRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		objects := rapid.SliceOf(rapid.MapOf(rapid.String(), rapid.SliceOf(rapid.String()))).Draw(t, "objects")
		indent := rapid.SampledFrom([]string{"", " ", "\t"}).Draw(t, "indent")
		var want [][]byte
		var stream []byte
		for _, o := range objects {
			line, _ := json.Marshal(o)
			pretty, _ := json.MarshalIndent(o, "", indent)
			want, stream = append(want, line), append(append(stream, pretty...), '\n')
		}
		array, _ := json.MarshalIndent(objects, "", indent)
		for path, text := range map[string][]byte{"f.jsonl": stream, "f.json": array} {
			in, err := parse(File{Path: path, JSON: true}, text, 1)
			if err != nil || len(in.records) != len(want) {
				t.Fatalf("%s: %v, error %v", text, in, err)
			}
			lines := bytes.Split(text, []byte("\n"))
			for i, r := range in.records {
				if !bytes.Equal(r.Value, want[i]) || bytes.TrimSpace(lines[in.lines[0][i]-1])[0] != '{' {
					t.Fatalf("%s: record %d is %s on line %d", text, i, r.Value, in.lines[0][i])
				}
			}
		}
	})
}

func TestEnvelopes(t *testing.T) {
	for text, want := range map[string]string{
		`{"key":"k","value":{"a": 1.10},"timestamp":"1970-01-01T00:00:01Z","partition":5}`: `5 "k" "{\"a\":1.10}" 1000`,
		`{"key":12345678901234567890,"value":null,"timestamp":0,"partition":0}`:            `0 "12345678901234567890" nil 0`,
		`{"key":null,"value":"","headers":{"b":["1",null],"a":2}}`:                         `0 nil "" b="1" b=nil a="2"`,
		`{"key_base64":"","value_base64":"AP8=","partition":0}`:                            `0 "" "\x00\xff"`,
		// Kafka's murmur2 hash of "foobar" is -790332482, whose positive part is 6 modulo 8.
		`{"key":"foobar","value":1}`: `6 "foobar" "1"`,
		`{"topic":"t","partition":1,"offset":7,"tstype":"create","ts":5,"broker":1,"headers":["h","v","n",null],` +
			"\"key\":null,\"payload\":\"\\u0000\xff\\n\xc3\xa9\xfe\"}": `1 nil "\x00\xff\né\xfe" 5 h="v" n=nil`,
	} {
		show := func(b []byte) string {
			if b == nil {
				return "nil"
			}
			return fmt.Sprintf("%q", b)
		}
		r := mustParse(t, File{Path: "f", Envelopes: true}, text, 8).records[0]
		got := fmt.Sprintf("%d %s %s", r.Partition, show(r.Key), show(r.Value))
		if !r.Timestamp.IsZero() {
			got += fmt.Sprint(" ", r.Timestamp.UnixMilli())
		}
		for _, h := range r.Headers {
			got += " " + h.Key + "=" + show(h.Value)
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestErrorsNameTheLine(t *testing.T) {
	records := File{Path: "f", Envelopes: true}
	for _, c := range []struct {
		file       File
		text, want string
	}{
		{File{Path: "f.json"}, "[\n{},\n]\n", "f.json:3: the JSON array is invalid"},
		{File{Path: "f.json"}, "[\n{}\n\n", "f.json:2: the JSON array is invalid"},
		{File{Path: "f"}, "one\n\n" + strings.Repeat("x", maxRecord+1), "f:3: the record has 16777217 bytes"},
		{File{Path: "f"}, strings.Repeat("\n", maxRecords+1), "f: the file has more than 10000000 lines"},
		{File{Path: "f"}, "\xff\xfe\x00\x00", "f: the file starts with a zero byte, as UTF-32"},
		{File{Path: "f.json"}, "```json\n[]\n```", "f.json:1: the line is a Markdown code fence"},
		{File{Path: "f.tsv", JSON: true}, "k\t" + `"{""a"":1}"`, "f.tsv:1: the value has the quotes of a spreadsheet"},
		{records, "{\"value\":1}\nno\n", "f:2: expected a record such as"},
		{records, "7", "the JSON value is not an object"},
		{records, `{"vaule":1}`, `f:1: unknown member "vaule", did you mean value?`},
		{records, `{"key":"k"}`, "f:1: the record has no value"},
		{records, `{"value":1,"payload":2}`, "f:1: both value and payload set the value"},
		{records, `{"value":1,"partition":1024}`, "f:1: partition: expected a number from 0 to 1023"},
		{records, `{"value":1,"partition":-1}`, "f:1: partition: expected"},
		{records, `{"value":1,"timestamp":1769817600000000}`, "f:1: timestamp: expected milliseconds"},
		{records, `{"value":1,"timestamp":-5}`, "f:1: timestamp: expected milliseconds"},
		{records, `{"value":1,"headers":["h"]}`, "f:1: headers: expected"},
		{records, `{"value":1,"headers":[{},{}]}`, "f:1: headers: expected"},
		{records, `{"value_base64":"?"}`, "f:1: value_base64: illegal base64"},
	} {
		if _, err := parse(c.file, []byte(c.text), 1); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.40q: error %v, want %q", c.text, err, c.want)
		}
	}
}

// FuzzInput checks that no reader panics, and that JSON Lines lose nothing but whitespace.
func FuzzInput(f *testing.F) {
	for _, seed := range []string{
		"{\n \"a\": [1,\n2]\n}\n{\nx\n", "[\n{},\n1]", "k\t\"{\"\"a\"\":1}\"\n",
		`{"value":"\u00e9","headers":{"a":["b"]},"ts":1}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, file := range []File{
			{Path: "f.json"}, {Path: "f.tsv", JSON: true}, {Path: "f", JSON: true}, {Path: "f", Envelopes: true},
		} {
			if in, err := parse(file, data, 2); err == nil && len(slices.Concat(in.lines...)) != len(in.records) {
				t.Fatalf("%+v: %d records with lines %v", file, len(in.records), in.lines)
			}
		}
		lines := append([]byte("0\n"), data...) // no array of records
		pieces, err := new(Input).splitJSON(lines, false)
		var joined []byte
		for _, p := range pieces {
			joined = append(joined, p.text...)
		}
		squeeze := strings.NewReplacer("\ufeff", "", " ", "", "\t", "", "\r", "", "\n", "").Replace
		if err == nil && squeeze(string(joined)) != squeeze(string(lines)) {
			t.Fatalf("the records %q differ from the file", joined)
		}
	})
}

func TestEnvelopeTimesAndWholeNumbers(t *testing.T) {
	for _, timestamp := range []string{
		`1772359200000.0`, `1.7723592e12`, `"1772359200000"`, `"2026-03-01 11:00:00+01"`, `"2026-03-01T10:00"`,
	} {
		r, _, err := parseEnvelope([]byte(`{"value":1,"partition":2.0,"timestamp":` + timestamp + `}`))
		if err != nil || r.Timestamp.UnixMilli() != 1772359200000 || r.Partition != 2 {
			t.Errorf("%s gives %v in partition %d, %v", timestamp, r.Timestamp, r.Partition, err)
		}
	}
	for _, member := range []string{
		`"timestamp":1772359200.5`, `"timestamp":"NaN"`, `"timestamp":"Inf"`, `"partition":0.5`,
	} {
		if _, _, err := parseEnvelope([]byte(`{"value":1,` + member + `}`)); err == nil {
			t.Errorf("%s is accepted", member)
		}
	}
}
