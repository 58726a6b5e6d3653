package restore

import (
	"testing"

	"github.com/weirstream/weir/record"
)

func TestAttemptsAreNumberedAboveAllThatIsKnown(t *testing.T) {
	for _, c := range []struct {
		known []record.Attempt
		want  record.Attempt
	}{{[]record.Attempt{0, 0, 0}, 1}, {[]record.Attempt{3, 7, 5}, 8}, {[]record.Attempt{-1}, 1}} {
		if got := NextAttempt(c.known...); got != c.want {
			t.Errorf("%d after %v, want %d", got, c.known, c.want)
		}
	}
}
