package digits

import (
	"strconv"
	"testing"
)

func TestKnownReadsEveryLengthAtEveryPlace(t *testing.T) {
	const text = "98765432101928374650564738"
	for start := range 10 {
		for end := start + 1; end <= start+MaxKnown; end++ {
			want, _ := strconv.ParseInt(text[start:end], 10, 64)
			if got := Known([]byte(text), start, end); got != want {
				t.Errorf("%s at %d is read as %d", text[start:end], start, got)
			}
		}
	}
}
