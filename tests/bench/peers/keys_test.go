package main

import "testing"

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
