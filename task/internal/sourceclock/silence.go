package sourceclock

import (
	"math"
	"time"

	"github.com/weirstream/weir/internal/base/fifo"
	"github.com/weirstream/weir/record"
)

// A partition becomes idle when it has had no record for the idle period. But a broker that is down
// also delivers no records, and its producers will catch up afterwards. So only the time counts in
// which the consumer could see the partition. This file adds up that time.

// Observer is implemented by an Input that can lose sight of a partition. Any other Input is taken
// to see its partitions all the time.
type Observer interface {
	// Seen returns for how long the partition has been in sight in total; see package sight.
	Seen(at record.SourcePartition) time.Duration
}

// silence measures for how long a partition was seen to deliver no event time. It runs only while
// the partition is in sight. An outage suspends it rather than resets it, so that frequent short
// interruptions cannot stop a watermark. Its times are those of the stopwatch.
type silence struct {
	// idle is the idle period of the source.
	idle time.Duration
	// since is when the partition last had an event time, or when the attempt began. length is the
	// time in sight from then until checked.
	since  time.Time
	length time.Duration
	// checked is the send time of the last fetch that found the partition at its end.
	checked time.Time
	// views are the latest periods in sight, oldest first. viewed is their sum, at most idle. They
	// serve to compute the horizon.
	views  fifo.Queue[view]
	viewed time.Duration
}

// view is a period in which a partition was in sight.
type view struct {
	from   time.Time
	length time.Duration
}

const (
	// viewsPerIdle bounds the length of silence.views, to twice this number.
	viewsPerIdle = 64
	// forever is the longest period that is counted. The sum of two does not overflow.
	forever = time.Duration(math.MaxInt64 / 2)
)

// interrupt notes a record with an event time.
func (s *silence) interrupt(now time.Time) {
	s.since = now
	s.length = 0
}

// extend notes a later fetch that found the partition at its end. seen is the time in sight since
// the previous one. It is unknown when between the two fetches the partition was in sight. extend
// assumes the earliest possibility, which can delay a watermark but never advance it too far.
func (s *silence) extend(fetched time.Time, seen time.Duration) {
	v := view{from: s.checked, length: min(seen, fetched.Sub(s.checked))}
	s.checked = fetched

	// The part of the view before the last record is not silence.
	beforeRecord := max(s.since.Sub(v.from), 0)
	s.length = min(s.length+max(v.length-beforeRecord, 0), forever)

	s.remember(v)
	s.forget()
}

// remember adds a view. It extends the last view instead if the two are adjacent, or if both are
// short. Merging short views bounds the length of the queue. It moves the new view back in time,
// which is the safe direction; see extend.
func (s *silence) remember(v view) {
	s.viewed += v.length

	if views := s.views.All(); len(views) > 0 {
		last := &views[len(views)-1]
		if last.from.Add(last.length).Equal(v.from) || last.length+v.length <= s.idle/viewsPerIdle {
			last.length += v.length
			return
		}
	}

	s.views.Push(v)
}

// forget cuts the views down to the idle period.
func (s *silence) forget() {
	for s.viewed > s.idle {
		first := &s.views.All()[0]
		excess := min(s.viewed-s.idle, first.length)
		first.from = first.from.Add(excess)
		first.length -= excess
		s.viewed -= excess

		if first.length == 0 {
			s.views.Pop()
		}
	}
}

// horizon returns the latest moment after which an idle partition has been in sight for a whole
// idle period in total. Without an outage, that is one idle period before the last fetch. An outage
// makes it earlier.
func (s *silence) horizon() time.Time {
	first, _ := s.views.First()
	return first.from
}
