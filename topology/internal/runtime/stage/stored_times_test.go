package stage

import (
	"encoding/hex"
	"testing"
)

// The bytes are a stored format, and must never change.
func TestTheStoredFormOfADeletedKey(t *testing.T) {
	const stored = "868080802012d00f8014e05d00"
	want := storedRow{version: version{partition: 1<<32 | 3, offset: 9, due: 1000}, written: 1010, keptFor: 6000}
	if got := hex.EncodeToString(want.append(nil)); got != stored {
		t.Errorf("the entry is %s, want %s", got, stored)
	}

	entry, _ := hex.DecodeString(stored)
	got, err := readRow(entry)
	if err != nil || got.version != want.version || got.number() != 3 || got.row != nil ||
		got.written != want.written || got.keptFor != want.keptFor {
		t.Errorf("the entry reads as %+v, with the error %v", got, err)
	}
}
