package pipelinetest

import (
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"
)

// update updates a file, checks that a second update changes nothing, and returns the new text.
func update(t *testing.T, path string) string {
	t.Helper()
	for again := range 2 {
		f, err := Load(t.Context(), path, nil)
		must(t, err)
		changed, err := f.Update(t.Context(), Options{})
		f.Close()
		must(t, err)
		if changed && again == 1 {
			t.Error("the second update changed the file")
		}
	}
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

// updated marks the lines that an update removes with <, and those that it adds with >.
const updated = `# top

tests:
  - name:   changed    # spacing stays
    inputs:
      in: [ {value: 1}, {value: 2.50, timestamp: +1s}, {value: 3} ]
    # before
    expect: # beside
      out: # the sink
        # first
        - value: 1.0 # stays
        # second
<        - {value: 7, timestamp: +9s} # changes
>        - {value: 2.50, timestamp: +1s} # changes
>        - {value: 3}
        # foot

  # next
  - name: passes
    inputs: {in: [value: 1]}
    expect:
          out:   [ {value:   1} ]
  - name: no expect
    inputs:
      in:
      - value: "007"
>    expect:
>      out:
>        - {value: "007"}
  - name: steps
    steps:
    - expect:
<        out:
<        - value: 1
>        out: []
    - send: {in: [value: 1]}
<    - expect: {} # nothing
>    - expect: # nothing
>        out:
>          - {value: 1}
    - send: {in: [value: 2]}
>    - end
>    - expect:
>        out:
>          - {value: 2}
    start: 0
# bottom
`

func version(keep, drop string) (text string) {
	for line := range strings.Lines(updated) {
		if !strings.HasPrefix(line, drop) {
			text += strings.TrimPrefix(line, keep)
		}
	}
	return text
}

func TestUpdateChangesOnlyExpectations(t *testing.T) {
	windows := func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") }
	for _, save := range []func(string) string{strings.Clone, windows} {
		path := write(t, copying, save(version("<", ">")))
		must(t, os.Symlink(path, "link_test.yaml"))
		update(t, "link_test.yaml")
		if got, _ := os.ReadFile(path); string(got) != save(version(">", "<")) {
			t.Errorf("updated file:\n%s", got)
		}
		if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
			t.Errorf("mode %v, error %v", info, err)
		}
	}
}

func TestUpdateWritesAnyBytes(t *testing.T) {
	values := []string{
		"", "null", "true", "y", "1e999", "0x1F", "a: b", "a ", " a", "~", "#", "<<", "a\nb\n",
		"\u2028\u0085\ufeff\uffff", "\xff", "\x00", "12345678",
		`{"<<":{"a":1},"":"","1":1e999,"null":"1e999","k":-0}`, `{"a":1,"a":2}`, `"\ud800"`, `"_1"`, "[]",
		"-0.0", strings.Repeat("long text ", 40),
		`{"` + strings.Repeat("k", 2000) + `":1}`, strings.Repeat("[", 300) + strings.Repeat("]", 300),
	}
	text := "tests:\n- name: a\n  inputs:\n    in:\n"
	for _, v := range values {
		text += fmt.Sprintf("    - {key_base64: %q, value_base64: %[1]q}\n", base64.StdEncoding.EncodeToString([]byte(v)))
	}
	for _, format := range []string{"json", "string", "raw", "int64"} {
		path := write(t, "sources: {in: {topic: in, format: "+format+
			", on_error: dead_letter, dead_letter: dead}}\nsinks: {out: {from: in, topic: out}}", text)
		if got := update(t, path); strings.Count(got, "- {key") != 2*len(values) {
			t.Errorf("%s:\n%s", format, got)
		}
		passes(t, path)
	}
}

func TestUpdateLeavesWhatItCannotRewrite(t *testing.T) {
	for text, want := range map[string]string{

		"tests: [{name: a, inputs: {in: [value: 1]}, expect: {}}]": "a_test.yaml:1: --update cannot",

		"tests:\n- name: a\n  inputs: {in: [value: 1]}\n  expect: {out: [&r {value: 2}]}\n" +
			"x-uses: *r": "would be invalid",
		"tests:\n- name: the job fails\n  inputs: {in: [value_text: x]}\n  expect: {out: [{value: 2}]}\nx-uses: 1": "<nil>",
	} {
		f, err := Load(t.Context(), write(t, copying, text), nil)
		must(t, err)
		changed, err := f.Update(t.Context(), Options{})
		if got, _ := os.ReadFile(f.path); changed || string(got) != text || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("error %v, want %s; file:\n%s", err, want, got)
		}
	}
}
