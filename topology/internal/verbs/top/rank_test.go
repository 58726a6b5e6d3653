package top

import (
	"bytes"
	"math"
	"strconv"
	"testing"

	"github.com/weirstream/weir/topology/row"
)

func TestIntegersRankAsTheirTexts(t *testing.T) {
	for _, n := range []int64{0, 1, -1, 10, -10, 1050, -1050, math.MaxInt64, math.MinInt64} {
		if got, want := appendInt(nil, n), appendNumber(nil, strconv.AppendInt(nil, n, 10)); !bytes.Equal(got, want) {
			t.Errorf("%d has the rank %x, want %x", n, got, want)
		}
	}
}

func TestPositiveIntegersRankAsOtherIntegers(t *testing.T) {
	for scale := int64(1); scale < wordLimit*wordLimit; scale *= 10 {
		for i := int64(1); i <= 10_000 && i*scale <= 2*wordLimit*wordLimit; i++ {
			for _, n := range []int64{i * scale, i*scale - 1} {
				want, descending := appendInt(nil, n), i%3 == 0
				if descending {
					invert(want)
				}
				if got, _ := appendTerm(nil, row.OfInt(n), descending); !bytes.Equal(got, want) {
					t.Fatalf("%d has the rank %x, want %x", n, got, want)
				}
			}
		}
	}
}
