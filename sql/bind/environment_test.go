package bind

import (
	"strings"
	"testing"
)

func TestAPipelineFileCannotHideAVariableFromItsPlan(t *testing.T) {
	_, err := Standalone("env('REGION', 'eu')", nil)
	if err == nil || !strings.Contains(err.Error(), "write '${NAME}'") {
		t.Errorf("got %v, want a refusal", err)
	}
}
