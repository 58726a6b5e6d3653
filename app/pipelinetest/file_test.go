package pipelinetest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
)

func TestMistakesAreNamed(t *testing.T) {
	const test = "tests:\n- name: a\n  "
	bomb := "x-0: &a0 [1, 1]\n"
	for i := range 40 {
		bomb += fmt.Sprintf("x-%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	path := write(t, copying, "")
	for _, c := range [][2]string{
		{"", ":1: the file is empty"},
		{"test: []", `:1: "test" is not a key of a test file, did you mean tests?`},
		{"tests: []", ":1: the file has no tests"},
		{"pipeline: other.yaml\n" + test, ":1: the pipeline other.yaml does not exist"},
		{test + "input: {}", `:3: "input" is not a key of a test, did you mean inputs?`},
		{test + "inputs: {inn: []}", `:3: "inn" is not a source of the pipeline, did you mean in?`},
		{
			test + "inputs: {}\n  expect: {otu: []}",
			`:4: "otu" is not a sink, dead-letter topic or late topic of the pipeline, did you mean out?`,
		},
		{test + "inputs: {in: [vaule: 1]}", "did you mean value?"},
		{test + "inputs: {in: {value: 1}}", ":3: in must be a list"},
		{test + "inputs: {in: [key: a]}", ":3: the record has no value"},
		{test + "inputs: {in: [{value: 1, value: 2}]}", "appears twice"},
		{test + "inputs: {in: [{value: 1, value_text: a}]}", "both value and value_text"},
		{test + "inputs: {in: [value: 007]}", `"007" is not a JSON number`},
		{test + "inputs: {in: [value: !x a]}", "tag !x"},
		{test + "inputs: {in: [value_base64: a]}", "not standard base64"},
		{test + "inputs: {in: [{value: 1, partition: 1}]}", "from 0 to 0; the test's key partitions"},
		{test + "inputs: {in: [{value: 1, timestamp: +5}]}", `"+5" is not a time`},
		{test + "inputs: {in: [" + strings.Repeat("value: 1,", maxRecords+1) + "]}", "the limit is 10000"},
		{test + "inputs: {}\n  steps: [end]", ":4: a test has either"},
		{test + "inputs: {}\n- {name: a, inputs: {}}", ":4: the test in line 2 has the same name"},
		{test + "steps: [end, advance: 1s]", "only expect steps can follow"},
		{test + "steps: [advance: -1s]", "is not a duration"},
		{test + "steps: [{advance: 1s, expect: {}}]", "exactly one of the keys"},
		{test + "steps: [advnace: 1s]", "did you mean advance?"},
		{test + "inputs: {}\n---\ntests: []", "a second document"},
		{test + "inputs: \xff", ":3: the line is not valid UTF-8"},
		{"tests:\n\t- name: a", ":2: invalid YAML: the line is indented with a tab"},
		{"```yaml\ntests: []\n```", ":1: invalid YAML: the line is a Markdown code fence"},
		{"pipeline:\u00a0pipeline.yaml\ntests: []", ":1: invalid YAML: the line contains a no-break space"},
		{"tests: &a [*a]", "an alias contains itself"},
		{bomb, "with its aliases expanded"},
		{strings.Repeat("#", maxFile+1), "larger than 4MiB"},
	} {
		must(t, os.WriteFile(path, []byte(c[0]), 0o600))
		if _, err := Load(t.Context(), path, nil); !errors.As(err, new(*config.InvalidError)) ||
			!strings.Contains(err.Error(), c[1]) {
			t.Errorf("%.100q: %v, want %s", c[0], err, c[1])
		}
	}
}

func FuzzParse(f *testing.F) {
	p, err := loadPipeline(f.Context(), setup{file: "testdata/formats/pipeline.yaml"}, nil)
	must(f, err)
	seed, err := os.ReadFile("testdata/formats/pipeline_test.yaml")
	must(f, err)
	f.Add(seed)
	f.Add([]byte(strings.NewReplacer("in:", "json:", "out:", "json_out:").Replace(version("<", ">"))))
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := parse("a_test.yaml", data, func(setup) (*pipeline, error) { return p, nil })
		if err != nil {
			if !errors.As(err, new(*config.InvalidError)) {
				t.Fatalf("error without a position: %v", err)
			}
			return
		}
		if edits, err := file.edits(t.Context(), Options{}); err == nil {
			file.apply(edits)
		}
	})
}

func TestAScriptIsNoTestFile(t *testing.T) {
	if _, err := parse("job.sql", []byte("SELECT 1"), nil); err == nil ||
		!strings.Contains(err.Error(), "NAME_test.yaml") {
		t.Errorf("got %v, want the advice to write a test file", err)
	}
}
