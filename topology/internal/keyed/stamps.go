package keyed

import (
	"strings"

	"github.com/weirstream/weir/record"
)

// One allocation holds so many stamps, or so many bytes of their origins.
const stampsAtOnce, originBytesAtOnce = 64, 4 << 10

// Stamps makes stamps with few allocations. It belongs to one goroutine.
type Stamps struct {
	unused  []record.Stamp
	origins strings.Builder
}

// New returns a stamp with a copy of origin.
func (s *Stamps) New(due int64, origin []byte) *record.Stamp {
	if len(s.unused) == 0 {
		s.unused = make([]record.Stamp, stampsAtOnce)
	}
	if len(origin) > s.origins.Cap()-s.origins.Len() {
		s.origins.Reset() // earlier origins keep their memory
		s.origins.Grow(max(len(origin), originBytesAtOnce))
	}
	start := s.origins.Len()
	s.origins.Write(origin)
	stamp := &s.unused[0]
	*stamp, s.unused = record.Stamp{Due: due, Origin: s.origins.String()[start:]}, s.unused[1:]
	return stamp
}
