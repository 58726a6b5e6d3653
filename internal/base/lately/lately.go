// Package lately measures how much work was done in about the last half second.
//
// Callers use the result as the size of a buffer. A buffer that holds only as much as its reader
// has lately taken is soon empty, however slow that reader is. While the reader keeps up, the size
// doubles each time the buffer is filled and emptied.
package lately

import "time"

// Period is the time over which work is summed.
const Period = 500 * time.Millisecond

// Sum adds up work. The zero value is ready for use.
type Sum struct {
	// began is the start of the current period.
	began time.Time
	// current and previous are the sums of the current period and of the one before it.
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
