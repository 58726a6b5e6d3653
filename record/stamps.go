package record

import (
	"strings"
	"sync"
	"unsafe"
)

// One allocation holds so many stamps, or so many bytes of their origins.
const stampsAtOnce, originBytesAtOnce = 64, 4 << 10

// Stamps makes stamps with few allocations. It belongs to one goroutine.
type Stamps struct {
	unused  []Stamp
	origins strings.Builder
}

// New returns a stamp with a copy of origin.
func (s *Stamps) New(due int64, origin []byte) *Stamp {
	if len(s.unused) == 0 {
		s.unused = make([]Stamp, stampsAtOnce)
	}
	if len(origin) > s.origins.Cap()-s.origins.Len() {
		s.origins.Reset() // earlier origins keep their memory
		s.origins.Grow(max(len(origin), originBytesAtOnce))
	}
	start := s.origins.Len()
	s.origins.Write(origin)
	stamp := &s.unused[0]
	*stamp, s.unused = Stamp{Due: due, Origin: s.origins.String()[start:]}, s.unused[1:]
	return stamp
}

// stampCopiers serve all batches. A Stamps in each batch would outweigh a batch of a few records.
var stampCopiers = sync.Pool{New: func() any { return new(Stamps) }}

// clone returns a copy that stays valid when the batch that has lent s is reset.
func (s *Stamp) clone() *Stamp {
	copier, _ := stampCopiers.Get().(*Stamps)
	defer stampCopiers.Put(copier)
	return copier.New(s.Due, unsafe.Slice(unsafe.StringData(s.Origin), len(s.Origin))) //nolint:gosec // New only reads it
}
