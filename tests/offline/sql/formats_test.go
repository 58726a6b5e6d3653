package sql

import (
	"regexp"
	"testing"

	"github.com/weirstream/weir/app/pipelinetest"
)

func TestFormatsWithWeirTest(t *testing.T) { runTestFile(t, "testdata/formats_test.yaml") }

func runTestFile(t *testing.T, path string) {
	file, err := pipelinetest.Load(t.Context(), path, nil)
	must(t, err)
	defer file.Close()
	results, err := file.Run(t.Context(), pipelinetest.Options{Run: regexp.MustCompile(""), Crash: true})
	must(t, err)
	if len(results) == 0 {
		t.Error("no test has run")
	}
	for _, r := range results {
		for _, failure := range r.Failures {
			t.Errorf("%s: %s", r.Name, failure)
		}
	}
}
