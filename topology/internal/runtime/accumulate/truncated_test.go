package accumulate

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/topology/row"
)

func TestTruncatedValuesAreCorrupt(t *testing.T) {
	number := make([]byte, exactHeader+wordSize)
	number[3] = 1 // the number of words
	for end := 1; end <= len(number); end++ {
		if _, err := new(exact).load(number[:end]); errors.Is(err, errCorrupt) != (end < len(number)) {
			t.Errorf("%d bytes of a number: %v", end, err)
		}
	}

	text, fixed := []byte("text"), make([]byte, row.FixedSize)
	row.OfText(text).PutFixed(fixed)
	for end := range len(text) + 1 {
		if _, err := storedValue(fixed, text[:end]); errors.Is(err, errCorrupt) != (end < len(text)) {
			t.Errorf("%d bytes of a text: %v", end, err)
		}
	}
}
