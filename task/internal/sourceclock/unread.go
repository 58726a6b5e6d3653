package sourceclock

import (
	"time"

	"github.com/weirstream/weir/record"
)

// A step with a TTL waits for a partition that is behind the others only while that partition has
// committed, unread records. A wait for another time zone or for an open transaction would not end.

// Transactions is implemented by an Input whose partitions can have open transactions.
type Transactions interface {
	// Blocked returns the send time of the last fetch, if an open transaction has kept that fetch from
	// the end of the partition, and all earlier records have been polled. It returns zero otherwise.
	Blocked(at record.SourcePartition) time.Time
}

// hasUnread reports whether the partition has committed records that are unread, or may have.
func (p *partition) hasUnread() bool {
	return p.caughtUp.IsZero() && (p.offset < p.end || p.reach.wall.IsZero())
}

// noteWritten takes a batch that still has its Kafka timestamps.
func (p *partition) noteWritten(records []record.Record) {
	for i := range records {
		p.written = max(p.written, min(records[i].Timestamp, p.wall))
	}
}

// writtenFront returns record.Front.Written. A partition without unread records follows the others.
func (p *partition) writtenFront() int64 {
	if p.hasUnread() {
		return p.written
	}

	p.written = max(p.written, p.source.circle.job.written)
	if p.written == record.NoTime {
		return record.EndOfTime
	}
	return max(p.written, p.ownTime())
}

// servesOnlyTTLs reports whether the source has an event time that no step but a TTL needs.
func (s *source) servesOnlyTTLs() bool { return s.circle != nil && s.time.KeepsInvalid && !s.mayBeLate }

// staysBehind reports whether only TTLs use the times of the partition, and it has nothing to catch up on.
func (p *partition) staysBehind() bool {
	return p.source.servesOnlyTTLs() && !p.hasUnread() && !p.awaitsRelay()
}

// isTableWithOldTimes reports whether the times of a table are not those of its changes, as the creation
// times of its rows are not. Such changes count as silence, so that the table follows the streams.
func (p *partition) isTableWithOldTimes() bool {
	s := p.source
	return s.table && p.staysBehind() && p.clock.Greatest < p.written-s.disorder-minSpike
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
