package lsm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
)

// The flushes are enough for several compactions, which run beside the lookups.
func TestLookupsSeeEveryChange(t *testing.T) {
	const keys = 200
	w, random := newFixture(t, 1<<20, nil), rand.New(rand.NewPCG(1, 2))
	want := map[int]string{}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check := func() {
		t.Helper()
		for n := range keys {
			value, found, err := w.set.Get(0, 0, testKey(n))
			if expected, exists := want[n]; err != nil || found != exists || string(value) != expected {
				t.Fatalf("after flush %d, key %d is %q (found: %v), want %q: %v", w.n, n, value, found, expected, err)
			}
		}
		checkBatch(t, w, keys, want)
	}

	for w.n = 1; w.n <= 60; w.n++ {
		for range 20 {
			n := random.IntN(keys)
			want[n] = strings.Repeat(fmt.Sprint(w.n), []int{0, 1, 2, blob.SeparateFrom}[random.IntN(4)])
			must(w.table.Put(0, testKey(n), []byte(want[n])))
			if random.IntN(4) == 0 {
				delete(want, n)
				must(w.table.Delete(0, testKey(n)))
			}
		}
		must(w.freeze().persist())
		check()

		if w.n == 2*manyTables {
			_, err := w.database().trim(t.Context(), 1, func(record.KeyGroup) bool { return false })
			must(err)
			clear(want)
			check()
		}
	}
	if w.database().point.entry == nil {
		t.Error("Pebble has answered all lookups")
	}
}
