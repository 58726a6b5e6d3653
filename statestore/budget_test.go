package statestore_test

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
)

// A subtask warms up one store after another, so a barrier can reach a store that is still empty.
func TestARestoredStoreKeepsItsShareUntilItIsWarm(t *testing.T) {
	const share, keys = 2 << 20, 400
	o, files := onDisk(t), new(storetest.Files)
	o.CacheBytes, o.DeltaBytes = share, 100<<10 // the keys go to the database
	before := open(t, o, files)
	for n := range keys {
		before.put(t, fmt.Sprint("key-", n), large)
	}
	h, err := before.checkpoint()
	if err != nil {
		t.Fatal(err)
	}
	before.close(t)

	o.Run, o.Budget = "run-2", new(statestore.Budget)
	cold := open(t, o, files, h)
	defer cold.close(t)
	cold.n = before.n

	o.Dir = t.TempDir()
	busy := open(t, o, new(storetest.Files))
	defer busy.close(t)
	for n := range keys {
		busy.put(t, fmt.Sprint("key-", n), large)
	}

	if m := cold.figures(); m.Entries != 0 || m.CacheBytes != share {
		t.Errorf("before the warm-up: %d entries in a cache of %d bytes", m.Entries, m.CacheBytes)
	}
	for more, err := cold.Refill(); more || err != nil; more, err = cold.Refill() {
		if err != nil {
			t.Fatal(err)
		}
	}
	if got := cold.figures().Entries; got != keys {
		t.Errorf("the warm-up has loaded %d of %d entries", got, keys)
	}
}
