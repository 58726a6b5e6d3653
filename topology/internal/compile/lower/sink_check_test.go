package lower

import (
	"testing"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// countingChecker counts the checks that it has returned.
type countingChecker struct{ checks int }

func (c *countingChecker) ValueCheck() func([]byte) error {
	c.checks++
	return func([]byte) error { return nil }
}

// A check has scratch memory, and the subtasks run concurrently.
func TestEachSubtaskHasItsOwnValueCheck(t *testing.T) {
	const subtasks = 3
	checker := new(countingChecker)
	st := checkedStep("out", format.Shape{Format: format.JSON}, format.JSON, checker)
	for range subtasks {
		if _, err := st.New(dag.OperatorContext{}); err != nil {
			t.Fatal(err)
		}
	}
	if checker.checks != subtasks {
		t.Errorf("%d subtasks have %d checks", subtasks, checker.checks)
	}
}
