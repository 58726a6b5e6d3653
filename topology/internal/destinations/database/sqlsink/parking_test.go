package sqlsink

import (
	"testing"

	"github.com/weirstream/weir/record"
)

// If the key stayed, a later retry could write a change that is already a dead letter.
func TestARejectedKeyIsNoLongerParked(t *testing.T) {
	r := &round{keys: newParkedKeys(0)}
	k := r.keys.of("row")
	k.changes = []record.Record{{Offset: 3}, {Offset: 4}}
	r.keys.put(k)

	r.reject(k)
	if left := r.keys.offsets(); len(left) != 0 || len(r.rejected) != 1 {
		t.Errorf("the offsets %v are parked, and %d records are rejected", left, len(r.rejected))
	}
}
