package topology

import (
	"testing"

	"github.com/weirstream/weir/tests/spectest"
)

// Checkpoints of release 049076b have these texts, although they do not list what the keys read.
func TestMeaningsKeepTheirReleasedText(t *testing.T) {
	for key, want := range map[string]string{
		`value.ab`:          `value.ab where a = x, ab = y`,
		`value.c + "value"`: `value.c + "value" where a = x, ab = y, c = z`,
		`value[c]`:          `value[c] where a = x, c = z`,
	} {
		columns := OperatorSpec{Args: spectest.Map("a", "x", "ab", "y", "c", "z")}
		g := compile(t, linear(nil, columns, OperatorSpec{Key: key, Args: countAll}))
		if got := g.Operators[1].KeyMeans; got != want {
			t.Errorf("%s means %q, want %q", key, got, want)
		}
	}
}
