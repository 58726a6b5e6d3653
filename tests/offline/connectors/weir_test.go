package connectors

import (
	"testing"

	"github.com/weirstream/weir/app/pipelinetest"
)

func TestWeirTestRunsAllThree(t *testing.T) {
	f, err := pipelinetest.Load(t.Context(), "testdata/pipeline_test.yaml", nil)
	must(t, err)
	defer f.Close()
	results, err := f.Run(t.Context(), pipelinetest.Options{Crash: true})
	must(t, err)
	if len(results) != 1 || len(results[0].Failures) > 0 {
		t.Errorf("got %+v", results)
	}
}
