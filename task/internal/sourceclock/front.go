package sourceclock

import (
	"time"

	"github.com/weirstream/weir/record"
)

// This file computes the front of each partition, which tells steps with a TTL how far Kafka has
// been read; doc.go has an example. While a partition has unread records, its front is its own
// watermark. But a partition that is read to its end may never get another record, and must not
// hold the others back. It follows the greatest time of the partitions that it meets, say 12:00,
// after these three events:
//
//  1. Some subtask has read a record with that time.
//  2. This subtask has learned that the record is in Kafka (sightings).
//  3. The partition is read up to the end that it had a given period later.
//
// For Front.Read, the period is the second that a burst of records needs to reach all partitions
// (Feed.grace). For Front.Settled and Front.Released, it is at least the idle period of the source,
// or ten seconds without one. The three times are computed in updateFront, settled and released.

const (
	// defaultQuiet is the period of Front.Settled for a source without an idle period of its own.
	defaultQuiet = 10 * time.Second
	// releaseDelay is how long Front.Released waits after the quiet period before it rises.
	releaseDelay = 3 * time.Second
	// A partition that has not been read to its end for staleAfter counts as having a backlog. Steps
	// with a TTL then sort their input, instead of taking records as they arrive.
	staleAfter = 3 * time.Second
	// maxUnseen replaces staleAfter while no unread record is known, as while a broker is down. A
	// short outage thus does not stop the results of steps with a TTL. After a longer one, the job
	// must assume that records have piled up.
	maxUnseen = 5 * time.Minute
	// currentStep is the precision of Front.Current, the wall-clock time at which there was no
	// backlog. Each change of it costs a message on every channel.
	currentStep = 250 * time.Millisecond
	// noRecords stands in as the greatest time of sources that have no records. It lies just after
	// record.Initial, the due time of a table's initial rows, so that the front can pass those rows
	// even then.
	noRecords = record.Initial + 1
)

// readProgress returns what the partition contributes to the progress of its backlog groups.
func (p *partition) readProgress(watch time.Time) readProgress {
	r := noReadProgress()
	r.arrivals, r.greatest = p.reach.arrivals, max(p.clock.Greatest, p.latest, noRecords)
	r.greatestKafkaTime = p.greatestKafkaTime
	// A table without event time counts only once it has changed after its initial rows, whose
	// timestamps may be those of a snapshot.
	if p.source.timed() || !p.source.table || p.clock.Measured && p.offset > p.clock.InitialEnd {
		r.greatestOfStreams = r.greatest
		if !p.isQuietFor(p.source.quietPeriod()) && !p.finished {
			r.slowestActive = p.greatest()
		}
	}
	if p.hasBacklog(watch) {
		r.slowestBacklog = p.ownTime()
	}
	if p.cut != nil {
		return p.readProgressToCut(r)
	}
	return r
}

// ownTime returns how far the partition has got by itself. That is its watermark if it has event
// time. Otherwise it comes from the Kafka timestamps, and does not follow the wall clock.
func (p *partition) ownTime() int64 {
	switch {
	case !p.source.estimated() || p.finished:
		return p.watermark()
	case p.hold != nil: // the job writes the topic, and only times that relay.go has released count
		return min(p.clock.Greatest, p.clock.Watermark)
	}
	return p.greatest()
}

// greatest returns the time that the records of the partition have reached. That is normally
// clock.Greatest. If all Kafka timestamps of a partition without event time run ahead of the wall
// clock, the estimate may have ignored them. p.latest, the greatest Kafka timestamp that is not from
// a single fast producer, then counts instead.
func (p *partition) greatest() int64 {
	if p.latest > p.wall+p.source.tolerated { // an estimate ignores times beyond time.ahead
		return p.latest
	}
	return p.clock.Greatest
}

// hasBacklog reports whether the partition has not been read to its end for staleAfter. If it was
// read to its end before and no unread record is known, as while a broker is down, the limit is
// maxUnseen.
func (p *partition) hasBacklog(watch time.Time) bool {
	if p.finished || !p.reach.isStale(watch) {
		return false
	}
	return p.offset < p.end || p.reach.wall.IsZero() || watch.Sub(p.reach.watch) > maxUnseen
}

// awaitsRelay reports whether the partition is of a topic that the job writes itself, and the job
// may still write records with earlier times than those that the partition has delivered.
func (p *partition) awaitsRelay() bool { return p.hold != nil && p.hold.proposed > p.clock.Watermark }

// isQuietFor reports whether the partition is read to its end, and has been in sight without a
// record for at least period.
func (p *partition) isQuietFor(period time.Duration) bool {
	return !p.caughtUp.IsZero() && p.quiet.length >= period
}

// quietPeriod returns for how long a partition must be without records before fronts treat it as
// quiet.
func (s *source) quietPeriod() time.Duration {
	if s.timed() && s.time.Idle > 0 {
		return s.time.Idle
	}
	return defaultQuiet
}

// followsData reports whether Front.Settled of a quiet partition follows the times of the other
// partitions. Without event time it always does. With event time it does not with idle: never, nor
// with follow: clock, which follows the wall clock.
func (s *source) followsData() bool { return s.estimated() || s.time.Idle > 0 && !s.time.FollowClock }

// frontLimit returns the time beyond which Front.Settled of a quiet partition must not follow others.
// A step that picks records by the order of their times waits for a quiet source as a window does.
func (s *source) frontLimit() int64 {
	if s.time.HoldsFront {
		return s.group.job.Furthest
	}
	return record.EndOfTime
}

// updateFront recomputes the front of a partition. Read, Settled and Released start at the
// partition's own time. They follow the other partitions only once it has been read to its end, and
// not while it preloads, is at its cut or waits for the job's own writes. The front never falls.
//
// A front covers only the times before it. Here and below, 1 is added to the time of a record so
// that the front passes that record.
func (p *partition) updateFront(now instant, feed Feed) {
	s, own := p.source, p.ownTime()
	next := record.LastFront()
	next.Read, next.Settled, next.Released = own, own, own
	g := s.backlogGroup
	if g == nil {
		p.front = next
		return
	}

	next.Written = p.kafkaTimeFront()
	if g.job.greatest > noRecords {
		next.Greatest = g.job.greatest
	}
	// Reading the files of an offline run counts as taking no time, so they are never a backlog.
	if p.hasBacklog(now.watch) && feed != Files {
		next.Current = record.NoTime
	} else if !p.finished {
		next.Current = now.wall.Truncate(currentStep).UnixMilli()
	}

	switch {
	case p.finished:
	case p.preloading():
		next = record.NoFront()
	case p.atCut():
		next = p.frontAtCut(next)
	case p.awaitsRelay():
		// own is the watermark that the relay has released. Adding the disorder gives the record time
		// from which it was derived. Read makes no record late, so it needs no such margin.
		next.Read = own + s.disorder
	case !p.reach.wall.IsZero():
		next.Settled = max(own, p.settled())
		next.Released = max(next.Settled, p.released())
		next.Read = max(next.Released, g.sightings.before(p.reach.watch.Add(-feed.grace())).greatest+1)
	}
	// The input of a scripted offline run has a given order. Let every record pass at once, so that
	// no step with a TTL changes that order.
	if feed == Script {
		next.Read, next.Released = record.EndOfTime, record.EndOfTime
	}
	p.front = p.front.Raise(next)
}

// settled returns the time to which Front.Settled may rise because the partition is quiet, or
// record.NoTime. It stays behind the slowest partition that still gets records. A mirror that
// is always p.steadyLag behind the wall clock must be quiet for at least that long.
func (p *partition) settled() int64 {
	s := p.source
	period := max(s.quietPeriod(), s.time.Disorder, p.steadyLag)
	if !s.followsData() || !p.isQuietFor(period) {
		return record.NoTime
	}

	g := s.backlogGroup
	reached := min(g.job.slowestActive, g.sightings.before(p.reach.watch.Add(-period)).greatestOfStreams, s.frontLimit())
	own, present := max(p.clock.Greatest, p.latest), p.reach.wall.UnixMilli()+s.tolerated
	// All records of another partition may come from a clock that runs fast. So do not follow it
	// beyond the wall clock plus the tolerance, unless this partition has no times of its own or
	// they are that far ahead too.
	if own != record.NoTime && own <= present {
		reached = min(reached, present)
	}
	return max(reached, p.greatest()) + 1
}

// released returns the time to which Front.Released may rise, or record.NoTime. Unlike settled, it
// does not wait for a slow producer, but only for the end of all backlogs. A time counts
// releaseDelay after it was found, so that Front.Settled gets there first if it can.
func (p *partition) released() int64 {
	s, now := p.source, p.reach.watch
	period := s.quietPeriod()
	// Some partition of the job has had a backlog within the period.
	if now.Sub(s.backlogGroup.lastBacklog) < period {
		p.release = offer{time: record.NoTime}
		return record.NoTime
	}
	// The time that an earlier call has found is still waiting for releaseDelay to pass.
	if p.release.time > p.front.Released && now.Sub(p.release.arrived) < releaseDelay {
		return record.NoTime
	}

	due, reached := p.release.time, s.backlogGroup.sightings.before(now.Add(-period)).greatest
	p.release = offer{time: reached + 1, arrived: now}
	return due
}
