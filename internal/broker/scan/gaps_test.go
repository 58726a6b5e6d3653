package scan

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func batchOf(first int64, offsets, records int32) []byte {
	b := kmsg.RecordBatch{
		FirstOffset: first, Length: batchHeaderBytes - batchBodyAt, Magic: 2, LastOffsetDelta: offsets - 1,
		NumRecords: records,
	}
	return b.AppendTo(nil)
}

func TestGaps(t *testing.T) {
	log := slices.Concat(batchOf(0, 3, 3), batchOf(5, 2, 2), batchOf(7, 4, 3), batchOf(11, 1, 1))
	for read, want := range map[Span]int64{{0, 3}: 0, {0, 4}: 4, {1, 7}: 5, {5, 7}: 0, {0, 12}: 11, {11, 12}: 0} {
		var g Gaps
		g.note(log, read)
		if g.Compacted != want {
			t.Errorf("the last gap in %v ends at %d, want %d", read, g.Compacted, want)
		}
	}
}

func FuzzGaps(f *testing.F) {
	f.Add(batchOf(5, 4, 3))
	f.Fuzz(func(t *testing.T, batches []byte) {
		var g Gaps
		g.note(batches, Span{0, 100})
		if g.Compacted < 0 || g.Compacted > 100 {
			t.Errorf("a gap ends at %d", g.Compacted)
		}
	})
}
