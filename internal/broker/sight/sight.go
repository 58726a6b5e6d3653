// Package sight measures for how long a reader could see a partition, that is, would have noticed
// new records in it. Only that time counts towards the period after which a partition without new
// records is idle. An outage that hides a partition from its reader usually holds up its producer
// too, so the silence does not show that the producer has nothing to write.
package sight

import "time"

// Jitter is how much longer than usual a fetch may take before the delay counts as an outage.
const Jitter = 500 * time.Millisecond

// Meter adds up the intervals between consecutive clear fetches of a partition, which are those
// passed to See.
//
// A broker that hangs for a while fails no fetch, and neither does a suspended reader. Both differ
// from a slow link in that the delay is sudden. An interval therefore counts for at most the
// shorter of the two intervals before it, plus Wait and Jitter.
//
// Likewise, a producer that commits at a steady pace differs from one that hangs in a transaction.
// An interval in which a fetch found an open transaction is limited by the last two such intervals
// instead.
type Meter struct {
	// Wait is how long the reader and the broker may delay a fetch on purpose.
	Wait time.Duration

	// seen is the total so far.
	seen time.Duration
	// last is the send time of the last clear fetch. unbroken is true until Lose is called.
	last     time.Time
	unbroken bool
	// hidden is true if Hide was called since then.
	hidden bool
	// transactions holds the last two intervals with a transaction, and fetches those without.
	transactions, fetches [2]time.Duration
}

// See notes a successful fetch, by the time at which it was sent. If that fetch found open
// transactions, which may hide records, the caller must wait with this call until they are
// committed.
func (m *Meter) See(sent time.Time) {
	if !sent.After(m.last) {
		return
	}

	if m.unbroken {
		recent := &m.fetches
		if m.hidden {
			recent = &m.transactions
		}

		interval := sent.Sub(m.last)
		usual := min(recent[0], recent[1])
		m.seen += min(interval, usual+m.Wait+Jitter)
		*recent = [2]time.Duration{recent[1], interval}
	}

	m.last = sent
	m.unbroken = true
	m.hidden = false
}

// Hide notes a fetch that found an open transaction.
func (m *Meter) Hide() { m.hidden = true }

// Lose notes a failed fetch or an aborted transaction. The time from the previous call of See to
// the next one does not count.
func (m *Meter) Lose() { m.unbroken = false }

// Seen returns the total so far.
func (m *Meter) Seen() time.Duration { return m.seen }
