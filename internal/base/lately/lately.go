// Package lately measures how much work was done in about the last half second. A buffer of that size
// is soon empty, however slow its reader is. While the reader keeps up, the size doubles with each
// filling.
package lately

import "time"

// Period is the time over which work is summed.
const Period = 500 * time.Millisecond

// Sum adds up work. The zero value is ready for use.
type Sum struct {
	began             time.Time
	current, previous int64
}

// Add adds n, which may be 0. It returns the greater of the sums of this period and of the previous one.
func (s *Sum) Add(now time.Time, n int64) int64 {
	switch age := now.Sub(s.began); {
	case age >= 2*Period:
		*s = Sum{began: now}
	case age >= Period:
		*s = Sum{began: now, previous: s.current}
	}

	s.current += n
	return max(s.current, s.previous)
}
