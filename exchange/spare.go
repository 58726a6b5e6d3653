package exchange

import (
	"math/bits"
	"sync"

	"github.com/weirstream/weir/record"
)

// spares pools used batches by capacity. Class c holds batches with capacity for fewer than 1<<c
// records. A channel accounts only for the records in a batch, and the garbage collector scans all
// its capacity. So a batch must have little unused capacity.
type spares [20]sync.Pool

//nolint:gosec // a capacity is not negative
func classOf(room int) int { return min(bits.Len(uint(room)), len(spares{})-1) }

func (s *spares) put(b *record.Batch) {
	b.Reset()
	s[classOf(cap(b.Records))].Put(b)
}

// sized returns an empty batch with capacity for more than n and at most about 4n records.
//
// 1<<c is the smallest power of two above n, and class c+1 holds the capacities from 1<<c up to
// twice that.
func (s *spares) sized(n int) *record.Batch {
	c := bits.Len(uint(n))
	if c+1 < len(s) {
		if b, ok := s[c+1].Get().(*record.Batch); ok {
			return b
		}
	}
	return &record.Batch{Records: make([]record.Record, 0, 1<<c)}
}

// grow gives b room for more records. Unlike append, it leaves no garbage.
func (s *spares) grow(b *record.Batch) {
	other := s.sized(len(b.Records))
	other.Records = append(other.Records, b.Records...)
	b.Records, other.Records = other.Records, b.Records
	s.put(other)
}
