package sourceclock

import (
	"time"

	"github.com/weirstream/weir/record"
)

// A step with a TTL waits for a partition that is behind the others only while that partition catches
// up: it has committed records that are unread, or its producer loads history. Waiting for any other
// partition would not end. Examples are a site in another time zone and an open transaction.

// leapMillis is how far the times of a history outrun the stopwatch at least within defaultQuiet.
const leapMillis = 30_000

// Transactions is implemented by an Input whose partitions can have open transactions.
type Transactions interface {
	// Blocked returns the send time of the last fetch, if an open transaction has kept that fetch from
	// the end of the partition, and all earlier records have been polled. It returns zero otherwise.
	Blocked(at record.SourcePartition) time.Time
}

// speed notices when the times of a partition advance much faster than the stopwatch.
type speed struct {
	// from is the greatest time that the partition had at the moment since.
	from  int64
	since time.Time
	// leapt is the last moment at which the times had outrun the stopwatch by more than leapMillis.
	leapt time.Time
}

// note takes the greatest time of the partition after a batch.
func (s *speed) note(greatest int64, watch time.Time) {
	elapsed := watch.Sub(s.since)
	if s.since.IsZero() || greatest > s.from+elapsed.Milliseconds()+leapMillis {
		s.leapt = watch
	} else if elapsed < defaultQuiet {
		return
	}
	s.from, s.since = greatest, watch
}

// catchesUp reports whether the partition has a backlog, or has recently received a part of a history.
func (p *partition) catchesUp(watch time.Time) bool {
	return p.hasBacklog(watch) || p.awaitsRelay() || watch.Sub(p.speed.leapt) < p.source.quietPeriod()
}

// servesOnlyTTLs reports whether the source has an event time that no step but a TTL needs.
func (s *source) servesOnlyTTLs() bool { return s.circle != nil && s.time.KeepsInvalid && !s.mayBeLate }

// staysBehind reports whether only TTLs use the times of the partition, and it does not catch up.
func (p *partition) staysBehind(watch time.Time) bool {
	return p.source.servesOnlyTTLs() && !p.catchesUp(watch)
}

// isTableWithOldTimes reports whether the times of a table are not those of its changes, as the creation
// times of its rows are not. Such changes count as silence, so that the table follows the streams.
func (p *partition) isTableWithOldTimes(watch time.Time) bool {
	s := p.source
	return s.table && p.staysBehind(watch) && p.clock.Greatest < p.wall-s.disorder-leapMillis
}

// passTransaction lets the front go on once a transaction has been open for the quiet period. The
// watermark stays, so no state expires that the records of the transaction could renew.
func (c *Clock) passTransaction(p *partition, now instant) {
	if c.opts.Transactions == nil || p.source.circle == nil || p.source.writers != nil {
		return
	}
	sent := c.opts.Transactions.Blocked(p.at)
	if sent.IsZero() {
		return
	}

	read := sent.Add(-p.source.quietPeriod())
	p.offset = max(p.offset, p.startEnd)
	p.reach.raise(instant{read, now.watch.Add(read.Sub(now.wall))})
}
