package sourceclock

import (
	"time"

	"github.com/weirstream/weir/record"
)

// A source without event time has no watermark of its own, but its state must still expire. This
// file estimates one from the Kafka timestamps. The estimate must not follow a producer with a fast
// clock, because keys would then expire early.

// maxLag limits the lag that noteLag records, and so how long a quiet partition without event time
// can delay the expiry of state.
const maxLag = 24 * time.Hour

// estimate advances the clock of a partition without event time by the Kafka timestamps of a batch.
// It reports whether any record had a usable timestamp. Records without one do not keep a partition
// from becoming idle.
//
// In a backlog, a fast clock is recognized only because the following timestamps fall back. So the
// estimate follows the last timestamp of the batch, and not the greatest. If the timestamps have
// jumped up and not fallen back by the end of the batch, and more records follow, it follows the
// last timestamp before the jump.
func (p *partition) estimate(records []record.Record, now instant) (stamped bool) {
	// A table that feeds a step with a TTL has its initial rows due before all other records.
	if p.source.table && p.source.backlogGroup != nil {
		p.markInitial(records)
	}

	times := p.newCourse()
	for i := range records {
		at := records[i].Timestamp
		// Skip a record without a timestamp, and one whose timestamp is not believed (future.go).
		if !isTimestamp(at) || p.believed(&records[i]) < at {
			continue
		}

		stamped = true
		times.add(at)
		p.latest = max(p.latest, at)
	}

	last, s := times.last, p.future.survey
	// More records follow, and they may still show that the last jump came from a fast clock. They
	// are in Kafka, or in the rest of a fetch that is delivered as several batches (s.undelivered).
	// s.trusted is the estimate that this whole fetch would have given as one batch.
	if p.offset < p.end || s.undelivered > 0 {
		last = min(times.trusted(), s.trusted)
	}
	// A timestamp more than time.ahead after the wall clock does not advance the estimate.
	if stamped && last <= now.wall.Add(p.source.time.Ahead).UnixMilli() {
		p.observe(last)
		p.noteLag(now.wall)
		// Measure only at the end of a fetch, because its older records would overstate the lag.
		if s.undelivered == 0 {
			p.noteSteadyLag(now.watch)
		}
	}
	return stamped
}

func isTimestamp(at int64) bool { return at >= 0 && at <= record.MaxTime }

// course follows the Kafka timestamps of consecutive records, to find a jump that may come from a
// fast clock. After 10:00, 10:01, 12:00, last is 12:00 and beforeJump is 10:01. If 10:02 comes
// next, the jump is taken back. beforeJump is record.EndOfTime then, and before any jump.
type course struct{ last, beforeJump int64 }

// newCourse returns a course that continues from the last believed time of p. Before the first
// record of the attempt (judged is false), it continues from the restored greatest time.
func (p *partition) newCourse() course {
	if !p.future.judged {
		return course{p.clock.Greatest, record.EndOfTime}
	}
	return course{p.future.last, record.EndOfTime}
}

// add notes the timestamp of the next record. A rise of more than minJump is a jump, and a fall of
// more than minJump takes the jump back. The first timestamp has nothing to be compared with.
func (c *course) add(at int64) {
	if at < c.last-minJump && c.last > 0 {
		c.beforeJump = record.EndOfTime
	} else if at > c.last+minJump && c.last > 0 {
		c.beforeJump = c.last
	}
	c.last = at
}

// trusted returns the time that counts if further records follow.
func (c *course) trusted() int64 { return min(c.last, c.beforeJump) }

// minJump is the least number of milliseconds between two timestamps that may come from different clocks.
const minJump = 2000

// markInitial stamps the initial content of a table with record.Initial.
func (p *partition) markInitial(records []record.Record) {
	for i := 0; i < len(records) && records[i].Offset < p.clock.InitialEnd; i++ {
		records[i].Stamp = p.source.initial
	}
}

// noteSteadyLag sets steadyLag once the partition has stayed about equally far behind the wall
// clock for defaultQuiet. A mirror that lags behaves like that. A producer that loads history does
// not, because its timestamps advance at another pace than the wall clock. A quiet partition lets
// Front.Settled rise only after it has been quiet for at least steadyLag; see partition.settled.
//
// The measurement began at the moment p.lagging, with the lag p.firstLag. It begins again if the lag
// drifts from that, or if the partition has not been read to its end recently (isStale).
func (p *partition) noteSteadyLag(watch time.Time) {
	if p.reach.isStale(watch) || (p.quiet.lag-p.firstLag).Abs() > defaultQuiet {
		p.steadyLag, p.firstLag, p.lagging = 0, p.quiet.lag, watch
	} else if watch.Sub(p.lagging) >= defaultQuiet && p.quiet.lag < maxLag {
		p.steadyLag = p.quiet.lag
	}
}

// noteLag notes how far the partition is behind the wall clock. The partition becomes idle
// only after it has been quiet for that long, because its estimate then jumps to the wall clock. A
// mirror that is three hours behind can thus pause for three hours before its keys expire.
//
// A lag beyond maxLag counts as zero, unless the partition has received records since the attempt
// began (arrived): it is past startEnd, the first end offset of the attempt, which is -1 while
// unknown. Otherwise a partition whose last record was written long ago would look like a lagging
// mirror, and a backfill of its topic would expire no key for a day.
func (p *partition) noteLag(now time.Time) {
	lag, arrived := now.Sub(time.UnixMilli(p.clock.Greatest)), p.startEnd >= 0 && p.offset > p.startEnd
	// The idle period covers a short lag anyway.
	if lag <= p.source.time.Idle || lag > maxLag && !arrived {
		lag = 0
	}
	p.quiet.lag = min(lag, maxLag)
	p.quiet.until = now.Add(p.quiet.lag)
}
