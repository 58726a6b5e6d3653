package main

import "testing"

// TestSkew compares the share of the most frequent key with Zipf's law: 1 / (1 + 1/2^0.99 + … + 1/1000^0.99) is 0.13.
func TestSkew(t *testing.T) {
	d, seen := newDraw(workload{keys: 1000, skewed: true}), map[uint64]int{}
	for range 100_000 {
		seen[d.next()]++
	}
	most := 0
	for _, n := range seen {
		most = max(most, n)
	}
	if most < 12_000 || most > 14_000 || len(seen) < 900 {
		t.Errorf("the most frequent key came %d times of 100000, and there were %d keys of 1000", most, len(seen))
	}
}

// TestAFullStateHasAllKeys before costs count, and so has one that is grown.
func TestAFullStateHasAllKeys(t *testing.T) {
	for _, w := range []workload{{keys: 1000, records: 2000, full: true}, {keys: 1000, records: 2000, grown: true}} {
		d, seen := newDraw(w), map[uint64]bool{}
		for range w.start() {
			seen[d.next()] = true
		}
		if len(seen) != 1000 {
			t.Errorf("%d keys of 1000, grown: %t", len(seen), w.grown)
		}
	}
}
