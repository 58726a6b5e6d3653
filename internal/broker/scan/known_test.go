package scan

import (
	"bytes"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func FuzzKnownBatchesAreSkippedUpToAnotherProducer(f *testing.F) {
	batch := func(first, producer int64) []byte {
		b := kmsg.RecordBatch{
			FirstOffset: first, Length: batchHeaderBytes - batchBodyAt, Magic: 2, LastOffsetDelta: 4, ProducerID: producer,
		}
		return b.AppendTo(nil)
	}
	f.Add(batch(15, 7))
	f.Fuzz(func(t *testing.T, more []byte) {
		foreign := append(batch(10, 8), more...)
		rest, next := skipKnown(slices.Concat(batch(0, 7), batch(5, 7), foreign), 2, []int64{7})
		if next != 10 || !bytes.Equal(rest, foreign) {
			t.Fatalf("the cursor continues at offset %d with %x", next, rest)
		}
		rest, next = skipKnown(more, 2, []int64{7})
		if next < 2 || !bytes.HasSuffix(more, rest) {
			t.Fatalf("damaged batches lead to offset %d and %x", next, rest)
		}
	})
}
