package stage

import (
	"fmt"
	"testing"
)

func TestDeletionsKeepTheLastKeysWithinALimit(t *testing.T) {
	const promised = 10_000
	key := func(i int64) []byte { return fmt.Appendf(nil, "%040d", i) }
	var d deletions
	for i := range int64(4 * promised) {
		d.add(key(i), version{due: i})
		if oldest := max(i-promised, 0); d.find(key(oldest)) != (version{due: oldest}) {
			t.Fatalf("key %d is forgotten after key %d", oldest, i)
		}
	}
	if d.find(key(promised)) != noVersion {
		t.Errorf("%d keys are remembered", len(d.current)+len(d.previous))
	}
}
