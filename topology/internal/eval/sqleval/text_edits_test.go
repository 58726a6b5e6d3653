package sqleval

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestNthIndexCountsOverlappingOccurrences(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	word := func(size int) (text []byte) {
		for range size {
			text = append(text, "aab"[random.IntN(3)])
		}
		return text
	}

	for range 2000 {
		text, part := word(random.IntN(60)), word(1+random.IntN(7))
		var offsets []int
		for at := range text {
			if bytes.HasPrefix(text[at:], part) {
				offsets = append(offsets, at)
			}
		}

		for i, want := range append(offsets, -1) {
			if got := nthIndex(text, part, int64(i+1)); got != want {
				t.Fatalf("occurrence %d of %s in %s is at %d, want %d", i+1, part, text, got, want)
			}
		}
	}
}

// A search from each occurrence would compare 16 TB.
func TestInstrWithMillionsOfOccurrences(t *testing.T) {
	if got := evaluate(t, "INSTR(REPEAT('a', 8000000), REPEAT('a', 4000000), 1, 4000000)"); got != "4000000" {
		t.Errorf("got %s", got)
	}
}
