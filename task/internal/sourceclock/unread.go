package sourceclock

import (
	"time"

	"github.com/weirstream/weir/record"
)

// A step with a TTL holds records back while another partition is behind in time. That helps only
// if the partition can catch up, which it can while it has committed records that are unread. This
// file keeps the step from waiting in two other cases, in which the wait might never end:
//
//   - The partition is read to its end, but its times stay behind. Its producer may write the local
//     times of another zone, or it may be a table whose rows have their creation times.
//   - An open transaction hides the rest of the partition from a read_committed consumer.
//
// The file also computes the Kafka timestamp that a partition has reached, by which a step checks
// the event times; see "When the times are wrong" in doc.go.

// Transactions is implemented by an Input whose partitions can have open transactions.
type Transactions interface {
	// Blocked returns the send time of the last fetch, if an open transaction has kept that fetch from
	// the end of the partition, and all earlier records have been polled. It returns zero otherwise.
	Blocked(at record.SourcePartition) time.Time
}

// hasUnread reports whether the partition has committed records that are unread. It also reports
// true until the partition has been read to an end once, because that end may be unknown.
func (p *partition) hasUnread() bool {
	return p.caughtUp.IsZero() && (p.offset < p.end || p.reach.wall.IsZero())
}

// raiseKafkaTime notes the greatest Kafka timestamp of a batch. It must run before event times
// replace the timestamps of the records.
func (p *partition) raiseKafkaTime(records []record.Record) {
	for i := range records {
		p.greatestKafkaTime = max(p.greatestKafkaTime, min(records[i].Timestamp, p.wall))
	}
}

// kafkaTimeFront returns the Kafka timestamp that the partition has reached. While it has unread
// records, that is its own greatest one. Afterwards it follows the greatest one of its backlog
// group, so that a quiet partition holds no step back. The result is then also at least the time
// that the partition has reached by itself (ownTime). If the group has had no record at all, the
// result is record.EndOfTime, which sets no limit.
func (p *partition) kafkaTimeFront() int64 {
	if p.hasUnread() {
		return p.greatestKafkaTime
	}

	p.greatestKafkaTime = max(p.greatestKafkaTime, p.source.backlogGroup.job.greatestKafkaTime)
	if p.greatestKafkaTime == record.NoTime {
		return record.EndOfTime
	}
	return max(p.greatestKafkaTime, p.ownTime())
}

// servesOnlyTTLs reports whether only TTLs need the event time of the source. That is so if a step
// uses its front, it has the option time.invalid: keep, and no operator can find one of its records
// late.
func (s *source) servesOnlyTTLs() bool {
	return s.backlogGroup != nil && s.time.KeepsInvalid && !s.mayBeLate
}

// cannotCatchUp reports whether waiting for the partition is useless: only TTLs need its times, it
// has no unread record, and the job itself is not about to write one. Other partitions then do not
// pause for it, however far ahead of its watermark they are.
func (p *partition) cannotCatchUp() bool {
	return p.source.servesOnlyTTLs() && !p.hasUnread() && !p.awaitsRelay()
}

// isTableWithOldTimes reports whether the event times of a table lie before the Kafka timestamps of
// its changes, by more than the disorder plus a minute (minSpike). A row that has the creation time
// 2019 and was updated today is an example. Such changes do not end a quiet period, so that the
// table becomes idle and follows the times of the streams.
func (p *partition) isTableWithOldTimes() bool {
	s := p.source
	return s.table && p.cannotCatchUp() && p.clock.Greatest < p.greatestKafkaTime-s.disorder-minSpike
}

// passOpenTransaction keeps an open transaction from holding the front back forever. If one blocks
// the partition, the partition counts as read up to one quiet period before the last fetch. The
// watermark stays, so no state expires that the records of the transaction could renew.
func (c *Clock) passOpenTransaction(p *partition, now instant) {
	// There is nothing to do if no step uses the front. If the job writes the topic itself, the open
	// transaction is its own, and the relay of a stream waits for it (relay.go).
	if c.opts.Transactions == nil || p.source.backlogGroup == nil || p.source.writers != nil {
		return
	}
	sent := c.opts.Transactions.Blocked(p.at)
	if sent.IsZero() {
		return
	}

	read := sent.Add(-p.source.quietPeriod())
	// The partition has delivered all that it can, so it counts as having reached the end offset of
	// the attempt's start. A stream that waits for this table would otherwise wait for the transaction.
	p.offset = max(p.offset, p.startEnd)
	p.reach.raise(instant{read, now.watch.Add(read.Sub(now.wall))})
}
