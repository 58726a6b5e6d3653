package topology

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
)

func TestAPlanWithoutItsSecretsCannotRun(t *testing.T) {
	spec := linear(nil, OperatorSpec{Args: spectest.Filter(`hmacSHA256("a", secretFile("missing")) == a`)})
	if _, faults := Compile(spec); len(faults) != 1 {
		t.Fatalf("faults: %v, want one for the missing file", faults)
	}
	spec.SkipSecrets = true
	steps := plan(t, spec, linearTopics, 1).Steps
	if len(steps) == 0 {
		t.Fatal("the plan has no steps")
	}
	for _, s := range steps {
		if _, err := s.New(OperatorContext{}); err == nil || !strings.Contains(err.Error(), "without the secrets") {
			t.Errorf("%s: %v, want a refusal", s.Name, err)
		}
	}
}
