package top

import (
	"bytes"
	"math"
	"strconv"
	"testing"
)

func TestIntegersRankAsTheirTexts(t *testing.T) {
	for _, n := range []int64{0, 1, -1, 10, -10, 1050, -1050, math.MaxInt64, math.MinInt64} {
		if got, want := appendInt(nil, n), appendNumber(nil, strconv.AppendInt(nil, n, 10)); !bytes.Equal(got, want) {
			t.Errorf("%d has the rank %x, want %x", n, got, want)
		}
	}
}
