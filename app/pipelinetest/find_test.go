package pipelinetest

import (
	"os"
	"slices"
	"testing"
)

func TestFindTakesBothExtensions(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"a_test.yaml", "b_test.yml", "c_test.YML", "pipeline.yml", ".c_test.yml"} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := Find([]string{"."}); err != nil ||
		!slices.Equal(got, []string{"a_test.yaml", "b_test.yml", "c_test.YML"}) {
		t.Errorf("found %v, %v", got, err)
	}
}
