package topology

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
)

func TestExplanationsShowLogicalTypes(t *testing.T) {
	for _, declared := range []string{"timestamp", "timestamp(6)", "date", "decimal(12,2)", "decimal", "string"} {
		spec := linear(nil, OperatorSpec{Args: spectest.Map("copy", "a")})
		spec.Sources[0].Fields = []NamedText{{Name: "a", Text: declared}}
		if text := compile(t, spec).Explain().Text(); !strings.Contains(text, "copy "+declared+" (in.a)") {
			t.Errorf("the plan lacks the type %s:\n%s", declared, text)
		}
	}
}
