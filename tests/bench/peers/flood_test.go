package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestAFloodIsCountedRight when it is written and when it is read, as a client library finds. A partition takes more than one fetch.
func TestAFloodIsCountedRight(t *testing.T) {
	b, w := fakeBroker(t, "flood"), workload{work: copying, records: 400_000, keys: 100_000}
	written, err := b.flood(t.Context(), "flood", w)
	if err != nil || written < w.records || written > w.records+connections*partitions*batchBytes/valueBytes {
		t.Fatalf("%d records written, %v", written, err)
	}
	if read, err := b.drain(t.Context(), "flood"); err != nil || read != written {
		t.Errorf("%d records of %d read, %v", read, written, err)
	}
	var there int64
	if err := b.read(t.Context(), "flood", func(*kgo.Record) { there++ }); err != nil || there != written {
		t.Errorf("%d records of %d are there, %v", there, written, err)
	}
}
