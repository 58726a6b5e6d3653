//go:build !purego

package lazyjson

import (
	"slices"
	"testing"
)

func TestVectorsStepOverAllCommonMembers(t *testing.T) {
	if !hasVectors {
		t.Skip("the processor lacks AVX2")
	}
	f, data := NewFinder(wanted), []byte(commonMembers)
	got, want := make([]Span, len(wanted)), make([]Span, len(wanted))
	if err := f.Locate(data, want); err != nil {
		t.Fatal(err)
	}
	if end, n := skipMembers(data, 0, f.leads, got); end != len(data)-1 || n != len(f.leads) || !slices.Equal(got, want) {
		t.Errorf("%d members up to byte %d have the spans %v, want %v", n, end, got, want)
	}
}
