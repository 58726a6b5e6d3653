package memtable

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestKeysAreSortedAsBytes, whatever they share: few letters make keys that differ late, in their
// length alone, or in zeros at their end.
func TestKeysAreSortedAsBytes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var o sorter
	for round := range 2000 {
		letters := []string{"\x00\x01", "\x00\xff", "0123456789"}[round%3]
		shared := bytes.Repeat([]byte{letters[1]}, random.IntN(12))
		var a arena
		var want, got [][]byte
		o.order = o.order[:0]
		for range random.IntN(1 + round%300) {
			key := slices.Clone(shared)
			for range random.IntN(1 + round%17) {
				key = append(key, letters[random.IntN(len(letters))])
			}
			ref, e, _, err := a.alloc(entrySize(len(key), 0))
			if err != nil {
				t.Fatal(err)
			}
			entry(e).init(1, key, 0)
			want, o.order = append(want, key), append(o.order, sortable{ref: ref})
		}
		o.sort(a.chunks)
		for _, s := range o.order {
			got = append(got, a.entry(s.ref).key())
		}
		slices.SortFunc(want, bytes.Compare)
		if !slices.EqualFunc(got, want, bytes.Equal) {
			t.Fatalf("round %d:\n got %q\nwant %q", round, got, want)
		}
	}
}

// Each part of these keys fills a word, so the runs of equal words are nested beyond maxRounds.
func TestCompositeKeysAreSorted(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var o sorter
	var a arena
	for range 5000 {
		var key []byte
		for range random.IntN(2 * maxRounds) {
			letter := "\x00bbbbbbc"[random.IntN(8)]
			key = append(key, bytes.Repeat([]byte{letter}, 9)...)
		}
		ref, e, _, err := a.alloc(entrySize(len(key), 0))
		if err != nil {
			t.Fatal(err)
		}
		entry(e).init(1, key, 0)
		o.order = append(o.order, sortable{ref: ref})
	}
	compare := func(x, y sortable) int { return bytes.Compare(x.key(a.chunks), y.key(a.chunks)) }
	want := slices.SortedFunc(slices.Values(o.order), compare)

	o.sort(a.chunks)
	if slices.CompareFunc(o.order, want, compare) != 0 {
		t.Error("the order differs from that of bytes.Compare")
	}
}
