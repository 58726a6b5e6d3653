package consumer

import (
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// A lookup compares Kafka timestamps to tell whether a change of its table was written after a
// record of its stream, but a producer can set any timestamp. The fetches tell when a record really
// became readable: after the last fetch that found the end of the partition, and before the
// response that brought it. If the timestamp of a record lies in that period, the consumer sets
// record.Record.Dated, and a lookup may trust the timestamp.

const (
	// datingSlack is how far a timestamp may precede the last fetch that found the end of the
	// partition. A record needs some time to get from its producer into the log.
	datingSlack = 50 * time.Millisecond
	// clockSlack is how far a timestamp may follow the response that brought its record.
	// Synchronized clocks differ by less.
	clockSlack = 20 * time.Millisecond
	// distrust is how long no timestamp in a table's partition is trusted after the partition has
	// delivered a timestamp from the future.
	distrust = time.Minute
	// oldestDated is the greatest age that a timestamp may have at its fetch and still be trusted.
	// A broker responds as soon as it has a record, so only the pause between two fetches can delay
	// a record.
	oldestDated = 200 * time.Millisecond
	// longestDating limits the time between the fetch that found the end and the response that
	// brings a record. After a longer gap, the arrival of the record is known too vaguely to expose
	// a wrong clock, so its timestamp is not trusted. The limit allows for two fetches that the
	// broker holds for idleWait each, and for the pause between them.
	longestDating = 3 * idleWait
)

// period is a range of Kafka timestamps that excludes both ends. The zero value is empty.
type period struct{ after, before int64 }

// noteReadable notes in p.readable when a fetch last found the end of the partition, which is its
// last stable offset. sent is the time of the request, maxWait is how long the broker could wait,
// and took is the time until the response. If an empty response took all of maxWait, the broker has
// checked for records again at the end of that wait. The noted time is then sent plus maxWait.
func (p *partition) noteReadable(got *wire.Fetched, sent time.Time, maxWait, took time.Duration) {
	// The response lacks the partition, does not tell its end, or has not reached that end.
	if got == nil || got.LastStable < 0 || p.next < got.LastStable {
		return
	}
	if len(got.Records) == 0 && took >= maxWait {
		sent = sent.Add(maxWait)
	}
	p.readable = leaderEnd{offset: p.next, sent: sent}
}

// provenPeriod returns the timestamps that are plausible for the records that have just been fetched from
// p.next on. It is empty in a backlog, after an outage, and in a job without lookups.
func (p *partition) provenPeriod() period {
	// An offset below readable.offset follows a rewind. Such records were in Kafka before
	// readable.sent, so that time tells nothing about them.
	if p.lane.hold.streams.Load() == nil || p.next < p.readable.offset {
		return period{}
	}
	now := time.Now()
	if now.Sub(p.readable.sent) > longestDating {
		return period{}
	}
	return period{
		after:  max(p.readable.sent.Add(-datingSlack).UnixMilli(), now.Add(-oldestDated).UnixMilli()),
		before: now.Add(clockSlack).UnixMilli(),
	}
}

// date sets Dated in the records whose timestamps lie in proven, the provenPeriod of their fetch.
// It belongs to the goroutine of the lane.
func (p *partition) date(records []record.Record, proven period) {
	if proven == (period{}) {
		return
	}

	isTable := (*p.lane.consumer.tables.sources.Load())[p.at.Source]
	for i := range records {
		r := &records[i]
		if isTable && r.Timestamp >= proven.before {
			p.noteClockAhead(r, proven)
		}
		// The last term is false while the partition is distrusted; see noteClockAhead.
		r.Dated = proven.after < r.Timestamp && r.Timestamp < proven.before && p.distrustedUntil < proven.before
	}
}

// noteClockAhead handles a table's record whose timestamp is later than its fetch. No delay
// explains that, so the producer's clock is ahead. The same error would go unnoticed in a record
// that waits longer for its fetch, so no timestamp of the partition is trusted for a while.
func (p *partition) noteClockAhead(r *record.Record, proven period) {
	c := p.lane.consumer
	// Warn only the first time for each partition.
	if p.distrustedUntil == 0 {
		ahead := time.Duration(r.Timestamp-proven.before)*time.Millisecond + clockSlack
		c.tables.ahead.Warn(c.opts.Logger, "the timestamps of a table are ahead of this instance's clock, so a lookup "+
			"can see an update that follows its record; synchronize the clocks",
			"topic", p.topic, "partition", p.at.Partition, "offset", r.Offset, "ahead", ahead)
	}
	p.distrustedUntil = proven.before + distrust.Milliseconds()
}
