package record

import "unsafe"

// The most stamps, and the most bytes of origins, that share one allocation.
const stampsAtOnce, originBytesAtOnce = 64, 4 << 10

// Stamps makes stamps with few allocations. It belongs to one goroutine.
//
// Each allocation is twice the one before, up to a limit, so a few stamps keep little memory alive.
type Stamps struct {
	stamps  []Stamp
	origins []byte
}

// New returns a stamp with a copy of origin.
func (s *Stamps) New(due int64, origin []byte) *Stamp {
	return s.copyOf(Stamp{Due: due, Origin: viewOf(origin)})
}

func (s *Stamps) copyOf(stamp Stamp) *Stamp {
	if len(s.stamps) == cap(s.stamps) {
		s.stamps = make([]Stamp, 0, min(2*cap(s.stamps)+2, stampsAtOnce))
	}
	if size := len(stamp.Origin); size > cap(s.origins)-len(s.origins) {
		s.origins = make([]byte, 0, max(size, min(2*(cap(s.origins)+size), originBytesAtOnce)))
	}
	start := len(s.origins)
	s.origins = append(s.origins, stamp.Origin...)
	s.stamps = append(s.stamps, Stamp{Due: stamp.Due, Origin: viewOf(s.origins[start:])})
	return &s.stamps[len(s.stamps)-1]
}

// viewOf returns a string that is valid while b does not change.
func viewOf(b []byte) string {
	return unsafe.String(unsafe.SliceData(b), len(b)) //nolint:gosec // the callers leave b unchanged
}
