package top

import (
	"errors"
	"testing"
)

func TestTiesMayFillTheListExactly(t *testing.T) {
	var p places
	p.n, p.shared = 1, true
	for row := 1; row <= maxRows+1; row++ {
		if !p.admits(nil, nil) || errors.Is(p.overflow(), errTooManyTies) != (row > maxRows) {
			t.Fatalf("row %d gives %v", row, p.overflow())
		}
	}
	if p.admits(nil, nil) {
		t.Error("a second row beyond the bound is admitted")
	}
}
