// Package fetchwait chooses the "wait" of a partition's fetch: the time that the broker may take to
// respond, which Kafka's consumer calls fetch.max.wait.ms.
//
// Kafka 3.6 and 3.7 cancel a read from tiered storage when the wait of its fetch is over, and return
// no records. With the same wait, each further fetch would end like that. So if a response is empty
// although the partition has later offsets, its fetches get a long wait until they reach its end.
// While records come, that costs no time, because a broker responds as soon as it has a record.
//
// A long wait can also be "in vain", which means that it ends without records. The storage may be
// down, or compaction may have removed the last offsets of the partition. Such a fetch holds up the
// other partitions of the broker, so the usual wait then applies for a time. The storage may also
// just be slower than the long wait, so the next long wait is twice as long.
package fetchwait

import "time"

const (
	// Long is the first wait for a partition whose records are slow to come. It grows up to longest.
	Long    = 5 * time.Second
	longest = 20 * time.Second
	// longestPause limits the time between two long waits that are in vain.
	longestPause = time.Minute
)

// Response describes a successful fetch of one partition.
type Response struct {
	// Next is the offset of the next fetch.
	Next int64
	// End is the offset at which the readable records end. With read_committed, that is the last stable
	// offset, because an open transaction hides the records up to the high watermark.
	End int64
	// Empty is true if the response has no bytes of records.
	Empty bool
	// Took is the time from the request to the response.
	Took time.Duration
}

// Partition is the state of one partition. The zero value gives the usual wait.
type Partition struct {
	// slowEnd is 0 unless the partition is slow. It becomes slow with an empty response below its end,
	// and stays so until the fetches reach the end. Meanwhile slowEnd is End of the last response.
	slowEnd int64
	// extra is what the long waits in vain have added to Long.
	extra time.Duration
	// pause is the time with the usual wait after the last long wait in vain. It is over at pauseEnd.
	pause    time.Duration
	pauseEnd time.Time
}

// Wait returns the wait for a fetch at the given offset. The result is at least usual.
func (p *Partition) Wait(offset int64, usual time.Duration) time.Duration {
	if offset >= p.slowEnd || time.Now().Before(p.pauseEnd) {
		return usual
	}
	return max(usual, Long+p.extra)
}

// Note updates the state from a response, and reports whether a long wait has ended without
// records.
func (p *Partition) Note(r Response) (inVain bool) {
	switch {
	// The end is reached, or records come without a long wait.
	case r.Next >= r.End, !r.Empty && p.slowEnd == 0:
		*p = Partition{}
	// Records have come from a slow partition. Keep the long wait until its end is reached.
	case !r.Empty:
		*p = Partition{slowEnd: r.End, extra: p.extra}
	// The response is empty, but has not had the long wait yet.
	case r.Took < (Long+p.extra)*9/10: // the broker's timer may be early
		p.slowEnd = r.End
	// A whole long wait has brought nothing. Pause, and wait twice as long the next time.
	default:
		pause := min(max(2*p.pause, Long), longestPause)
		extra := min(2*(Long+p.extra), longest) - Long
		*p = Partition{slowEnd: r.End, extra: extra, pause: pause, pauseEnd: time.Now().Add(pause)}
		return true
	}
	return false
}
