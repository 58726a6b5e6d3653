package exchange

import (
	"math/bits"
	"sync"

	"github.com/weirstream/weir/record"
)

// spares pools used batches by capacity. Class c holds batches with capacity for fewer than 1<<c
// records. A channel accounts only for the records in a batch, so the batches of a link must have
// little unused capacity.
type spares [20]sync.Pool

//nolint:gosec // a capacity is not negative
func classOf(room int) int { return min(bits.Len(uint(room)), len(spares{})-1) }

func (s *spares) put(b *record.Batch) {
	b.Reset()
	s[classOf(cap(b.Records))].Put(b)
}

// large returns an empty batch from the largest class that has one, or a new batch.
func (s *spares) large() *record.Batch {
	for c := len(s) - 1; c >= 0; c-- {
		if b, ok := s[c].Get().(*record.Batch); ok {
			return b
		}
	}
	return new(record.Batch)
}

// sized returns an empty batch with capacity for between n and about 4n records. A frame has at
// most a few thousand records, far below the last class.
func (s *spares) sized(n int) *record.Batch {
	c := classOf(n)
	if b, ok := s[c+1].Get().(*record.Batch); ok {
		return b
	}
	return &record.Batch{Records: make([]record.Record, 0, 1<<c)}
}
