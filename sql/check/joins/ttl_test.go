package joins

import (
	"testing"

	"github.com/weirstream/weir/sql/connector"
)

func TestTheLongerOfTwoTTLs(t *testing.T) {
	rising := []string{"", "999ms", "1s", "59s", "1m", "59m", "1h", "23h", "1d", "25h", connector.Forever}
	for i, a := range rising {
		for j, b := range rising {
			if got := longerTTL(a, b); got != rising[max(i, j)] {
				t.Errorf("the longer of %q and %q is %q", a, b, got)
			}
		}
	}
}
