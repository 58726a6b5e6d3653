package decimal

import (
	"testing"

	"github.com/weirstream/weir/topology/internal/eval/digits"
)

func TestWordsAndBytesGiveTheSameDecimal(t *testing.T) {
	for _, number := range []string{"98765432", "1.234567", "90.10909", "123456.7"} {
		for size := 4; size <= len(number); size++ {
			for i := range 256 * size {
				text := []byte(number[:size])
				text[i/256] = byte(i)
				n, scale, ok := digits.ParsePointed(text)
				want, isValid := parseUnsigned(text)
				if ok != (isValid && want.scale > 0) || ok && want != (Small{n, scale}) {
					t.Fatalf("%q gives %d, %d, %v; want %v, %v", text, n, scale, ok, want, isValid)
				}
			}
		}
	}
}
