package sql

import (
	"regexp"
	"testing"

	"github.com/weirstream/weir/internal/tool/pipelinetest"
)

func TestFormatsWithWeirTest(t *testing.T) {
	file, err := pipelinetest.Load(t.Context(), "testdata/formats_test.yaml", nil)
	must(t, err)
	defer file.Close()
	results, err := file.Run(t.Context(), pipelinetest.Options{Run: regexp.MustCompile(""), Crash: true})
	if must(t, err); len(results) == 0 {
		t.Error("no test has run")
	}
	for _, r := range results {
		for _, failure := range r.Failures {
			t.Errorf("%s: %s", r.Name, failure)
		}
	}
}
