package lsm

import (
	"bytes"
	"slices"
	"testing"

	"github.com/weirstream/weir/statestore/internal/memtable"
)

// checkBatch looks up the first keys together.
func checkBatch(t *testing.T, w *fixture, keys int, want map[int]string) {
	t.Helper()
	var batch []memtable.Lookup
	numbers := map[string]int{}
	for n := range keys {
		batch = append(batch, memtable.Lookup{Key: testKey(n)})
		numbers[string(testKey(n))] = n
	}
	slices.SortFunc(batch, func(a, b memtable.Lookup) int { return bytes.Compare(a.Key, b.Key) })
	if _, err := w.set.GetAll(0, batch, nil); err != nil {
		t.Fatal(err)
	}

	for _, got := range batch {
		value, exists := want[numbers[string(got.Key)]]
		if !got.Asked || got.Found != exists || string(got.Value) != value {
			t.Fatalf("after flush %d, %s is %q (found: %v), want %q", w.n, got.Key, got.Value, got.Found, value)
		}
	}
}

func TestABatchRecoversFromAListWithDeletedSSTables(t *testing.T) {
	w := newFixture(t, 1<<20, nil)
	if err := w.change(t, 1).persist(); err != nil {
		t.Fatal(err)
	}
	want := map[int]string{}
	for n := range testKeys {
		want[n] = w.value(1)
	}

	d := w.database()
	levels, err := d.db.SSTables()
	if err != nil {
		t.Fatal(err)
	}
	for _, tables := range levels {
		for i := range tables {
			tables[i].BackingSSTNum += 1000 // no such file exists
		}
	}
	d.listing.last.Store(&versionedList{levels, d.listing.version.Load()})
	checkBatch(t, w, testKeys, want)
}
