// Package sight measures for how long a reader could see a partition. Only that time counts
// towards idleness: what hides a partition from its reader usually holds up its producer too.
package sight

import "time"

// Jitter is how much longer than usual a fetch may take before the delay counts as an outage.
const Jitter = 500 * time.Millisecond

// Meter adds up the intervals between consecutive fetches that had a clear view of a partition.
//
// A broker that hangs for a while fails no fetch, and neither does a suspended reader. Both differ
// from a slow link in that the delay is sudden. An interval therefore counts only as far as the two
// intervals before it were as long, give or take Wait and Jitter.
type Meter struct {
	// Wait is how long the reader and the broker may delay a fetch on purpose.
	Wait time.Duration

	seen time.Duration
	// last is the send time of the last clear fetch. unbroken is true until Lose is called.
	last     time.Time
	unbroken bool
	// recent holds the last two intervals.
	recent [2]time.Duration
}

// See notes a fetch that succeeded and found no open transaction, by the time at which it was sent.
func (m *Meter) See(sent time.Time) {
	if !sent.After(m.last) {
		return
	}

	if m.unbroken {
		interval := sent.Sub(m.last)
		usual := min(m.recent[0], m.recent[1])
		m.seen += min(interval, usual+m.Wait+Jitter)
		m.recent = [2]time.Duration{m.recent[1], interval}
	}

	m.last = sent
	m.unbroken = true
}

// Lose notes a fetch that failed or found an open transaction. The time from the previous call of
// See to the next one does not count.
func (m *Meter) Lose() { m.unbroken = false }

// Seen returns the total so far.
func (m *Meter) Seen() time.Duration { return m.seen }
