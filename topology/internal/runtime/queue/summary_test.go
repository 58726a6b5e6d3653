package queue

import "testing"

func TestStoredSummariesKeepTheirBytes(t *testing.T) {
	for stored, clock := range map[string]Clock{
		"\x01\x02\x03":                             {},
		"\x01\x02\x03\x04\x05":                     {Estimate: 4, Renewed: 5},
		"\x01\x02\x03\x00\x00\x06":                 {Skew: 6},
		"\x01\x02\x03\x00\x00\x00\x07\x08\x00\x00": {Slowest: Times{Event: 7, Written: 8}},

		"\x01\x02\x03\x00\x00\x00\x00\x00\x00\x00\x09\x0a\x0b\x0c": {Lags: [2]Lag{{9, 10}, {11, 12}}},

		"\x01\x02\x03\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x0d": {LookedUp: 13},
	} {
		want := summary{inbox: 1, bytes: 2, sequence: 3, clock: clock}
		if got, err := decodeSummary([]byte(stored)); err != nil || got != want || string(want.encode()) != stored {
			t.Errorf("%x gives %+v and %v, and is written as %x", stored, got, err, want.encode())
		}
	}
}
