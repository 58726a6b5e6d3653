package join

import "testing"

// Key i is looked up at the time i, and there are more keys than the join remembers.
func TestAForgottenLookupMayHaveMissedAVersion(t *testing.T) {
	const keys = 3 * maxLookedUpKeys
	l := lookedUp{newer: map[uint64]int64{}, older: map[uint64]int64{}}
	for key := range int64(keys) {
		l.add(uint64(key), key)
	}

	for _, key := range []int64{1, maxLookedUpKeys, keys - 1} {
		if !l.since(uint64(key), key) {
			t.Errorf("the lookup of key %d is unknown", key)
		}
	}
	if l.since(1, keys-1) || len(l.newer)+len(l.older) > 2*maxLookedUpKeys {
		t.Error("the key 1 counts as looked up lately, or there are too many keys")
	}
}
