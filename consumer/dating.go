package consumer

import (
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// A lookup compares the Kafka timestamps of two topics, but a producer can set any timestamp. The fetches
// tell when a record really became readable: after the last fetch that found the end of the partition,
// and before the response that brought it. A record whose timestamp agrees with that is record.Record.Dated.

const (
	// datingSlack is how far a timestamp may lie outside those times. A record needs some time to get from
	// its producer into the log.
	datingSlack = 50 * time.Millisecond
	// oldestDated is the greatest age of a record at its fetch. A broker responds as soon as it has a record,
	// so only the pause between two fetches can delay one.
	oldestDated = 200 * time.Millisecond
	// longestDating is the longest time between the two fetches that can still expose a wrong clock. It
	// leaves room for two waits of an idle job, and for the pause between them.
	longestDating = 3 * idleWait
)

// period is a range of Kafka timestamps that excludes both ends. The zero value is empty.
type period struct{ after, before int64 }

// noteReadable remembers that a response had all readable records. A broker that has none to return looks
// once more at the end of its wait.
func (p *partition) noteReadable(got *wire.Fetched, sent time.Time, maxWait, took time.Duration) {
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
	if p.lane.hold.streams.Load() == nil || p.next < p.readable.offset {
		return period{}
	}
	now := time.Now()
	if now.Sub(p.readable.sent) > longestDating {
		return period{}
	}
	return period{
		after:  max(p.readable.sent.Add(-datingSlack).UnixMilli(), now.Add(-oldestDated).UnixMilli()),
		before: now.Add(datingSlack).UnixMilli(),
	}
}

// date marks the records whose timestamps lie in the period.
func (d period) date(records []record.Record) {
	if d == (period{}) {
		return
	}
	for i := range records {
		r := &records[i]
		r.Dated = d.after < r.Timestamp && r.Timestamp < d.before
	}
}
