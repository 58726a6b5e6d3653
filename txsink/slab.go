package txsink

import (
	"math/bits"
	"sync"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// slab is a record batch under construction, in pooled memory. Builder.Room returns that memory.
type slab struct {
	wire.Builder
	// source identifies the input record that the batch's first result came from. The error names
	// that record if a broker rejects the batch.
	source record.Record
}

// add copies r into the batch and keeps no reference to it.
func (s *slab) add(r *record.Record) {
	if s.Count == 0 {
		s.source = record.Record{Source: r.Source, Partition: r.Partition, Offset: r.Offset}
	}
	s.Add(r)
}

// slabs pools the memory of acknowledged batches in power-of-two size classes, so that a quiet
// partition does not hold the large slab of a busy one.
type slabs [maxSlab + 1]sync.Pool

// The smallest and the largest size class. A slab of class c has a capacity of at least 1<<c bytes.
// A slab that has grown beyond the largest class is not pooled.
const (
	minSlab = 10
	maxSlab = 24
)

// take returns an empty slab with a capacity of at least min(size, 1<<maxSlab) bytes.
func (p *slabs) take(size int) *slab {
	class := min(max(bits.Len(uint(max(size, 1)-1)), minSlab), maxSlab)
	s, ok := p[class].Get().(*slab)
	if ok {
		s.Reset(s.Room())
	} else {
		s = &slab{}
		s.Reset(make([]byte, 0, 1<<class))
	}
	return s
}

// grow moves the content of s to the slab that take returns for size, and recycles s. Growing by
// append would create garbage of several times the batch's size.
func (p *slabs) grow(s *slab, size int) *slab {
	larger := p.take(size)
	larger.source = s.source
	larger.GoOn(&s.Builder)
	p.give(s)
	return larger
}

// give returns a slab to the pool. Its bytes must no longer be in use.
func (p *slabs) give(s *slab) {
	if class := bits.Len(uint(cap(s.Room()))) - 1; class >= minSlab && class <= maxSlab {
		p[class].Put(s)
	}
}
