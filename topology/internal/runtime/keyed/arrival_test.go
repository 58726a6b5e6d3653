package keyed

import "testing"

func TestTheStoredFormOfAnArrival(t *testing.T) {
	const stored = "\xac\x02\x07"
	want := Arrival{Timestamp: 300, Latest: 7}
	if got := want.Append(nil); string(got) != stored {
		t.Errorf("stored as %q, want %q", got, stored)
	}
	if got, rest, ok := CutArrival([]byte(stored + "x")); got != want || string(rest) != "x" || !ok {
		t.Errorf("read %+v, %q, %t", got, rest, ok)
	}
	for size := range len(stored) {
		if _, _, ok := CutArrival([]byte(stored[:size])); ok {
			t.Errorf("%d bytes were accepted", size)
		}
	}
}
