package sourceclock

import (
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
)

// A record is ahead if its time lies beyond its Kafka timestamp or the wall clock. One producer with a
// fast clock must not raise the watermark, because the records of all others would be late. But all
// times of a topic may run ahead, as with a wrong time zone or generated data. A partition then
// follows such a record: it believes its time, and lets that advance the watermark. It does so in
// these cases:
//
//   - It has followed the previous record, which was ahead too.
//   - The record is within the tolerance of the last time that it has believed.
//   - Its first two records are ahead.
//   - An unbroken run of such records covers as much event time as its first record was ahead. If
//     that one was ten minutes ahead, the times must have advanced by ten more minutes.
//   - longRun such records come in a row, over at least longRunMillis.
//
// A record that is not ahead, within the source's tolerance, is called punctual.

const (
	// longRun and longRunMillis serve the last case above. Without that case, times that jump a year
	// ahead and stay there would have to advance by another year before they are believed.
	longRun, longRunMillis = 1000, 60_000
	// usualAhead is the default of time.ahead. A user who sets a greater value expects times in the
	// future, so that value also becomes the tolerance.
	usualAhead = time.Hour
)

// future is what a partition knows about its records that are ahead. A checkpoint stores only the
// field awaited.
type future struct {
	// follows is true while the times of the partition run ahead. Every record that is ahead is then
	// believed, until a punctual one comes. judged is false until the first record of the attempt,
	// at which believed derives follows and last from the restored clock.
	follows, judged bool
	// punctual is true once a record was not ahead. last is the last time that was believed.
	punctual bool
	last     int64
	// run counts the last records if they were ahead and not followed. first is the time of the first
	// of them, began is when it was written, and offset is its offset.
	run                  int
	first, began, offset int64
	// awaited is the greatest time of the last records, if those are ahead and have yet to raise
	// the watermark. Otherwise it is 0.
	awaited int64
	// lastAheadOffset and lastAheadKafkaTime belong to the last record whose event time was ahead
	// of its Kafka timestamp. They are saved here (Clock.Early), because the event time has replaced
	// that timestamp in the record by the time it is judged.
	lastAheadOffset, lastAheadKafkaTime int64
	// survey is what the clock has seen of the records after the current batch (survey.go).
	survey survey
	// A spike is a short run of records whose Kafka timestamps lie far beyond those around it
	// (spikes.go). spikes has those that the survey has found and that are not yet read past.
	spikes []spike
	// hindsight lets a replay tell which records were ahead when the job first read them
	// (hindsight.go). It is nil outside a replay.
	hindsight *hindsight
	// stored is the restored clock while it is set aside because it lies in the far future; see
	// doubt. Otherwise it is nil.
	stored *record.Clock
}

// tolerance returns the milliseconds by which a time may be ahead and still count as punctual.
func (s *source) tolerance() int64 {
	if s.time.Ahead > usualAhead {
		return s.time.Ahead.Milliseconds()
	}
	return s.time.ClockTolerance().Milliseconds()
}

// writtenAt returns the best guess of when r was written, against which its time is judged. For a
// record in a spike (spikes.go), that is the Kafka timestamp of the record after the spike. For one
// that Clock.Early has reported, it is its own Kafka timestamp. Otherwise it is p.wall, the wall
// clock when the last batch was read, which also bounds the two other answers.
func (p *partition) writtenAt(r *record.Record) int64 {
	if s := p.future.spikeAt(r.Offset); s != nil {
		return min(s.written, p.wall)
	}
	if p.future.lastAheadOffset == r.Offset && p.future.lastAheadKafkaTime > 0 {
		return min(p.future.lastAheadKafkaTime, p.wall)
	}
	return p.wall
}

// believed returns the time to which r advances the clock, or record.NoTime.
//
// A punctual record counts with its own time, unless a replay finds that it was ahead when the job
// first read it (hindsight.go). A record that is ahead counts in the cases at the top of this file.
// Otherwise its time is kept in future.awaited, so that believeLast can apply it later.
func (p *partition) believed(r *record.Record) int64 {
	f, tolerance := &p.future, p.source.tolerated
	t, written := r.Timestamp, p.writtenAt(r)
	if !f.judged {
		// p.latest is the greatest believed Kafka timestamp of a partition without event time.
		f.judged, f.last = true, max(p.clock.Greatest, p.latest)
		f.follows = f.last > written+tolerance
	}

	switch {
	case t <= written+tolerance && p.wasAhead(r):
		p.await(t)
		return record.NoTime
	case t <= written+tolerance:
		f.follows, f.punctual, f.awaited = false, true, 0
		if f.run > 0 {
			p.reportFuture(f.offset, f.run)
		}
	case f.follows, t <= f.last+tolerance:
	case f.extendsRun(r, written):
		f.follows = true
		t = max(t, f.first)
	// All records since the restart were ahead, so the times may have run ahead before it too. The
	// clock advances to the time of writing, which does not make a punctual record late.
	case f.run > 1 && !f.punctual:
		p.await(t)
		return written
	default:
		p.await(t)
		return record.NoTime
	}
	f.reach(t)
	return t
}

// await notes in future.awaited the time of a record that is not followed. Of several such times it
// keeps the greatest. If that lies more than time.ahead after the wall clock, it keeps the smaller
// one: believeLast would otherwise wait for the wall clock to reach a time in, say, the year 2100.
func (p *partition) await(t int64) {
	f := &p.future
	switch limit := p.wall + p.source.time.Ahead.Milliseconds(); {
	case f.awaited == 0:
		f.awaited = t
	case max(f.awaited, t) > limit:
		f.awaited = min(f.awaited, t)
	default:
		f.awaited = max(f.awaited, t)
	}
}

// reach notes a time that is believed.
func (f *future) reach(t int64) {
	f.last, f.run = t, 0
	if t >= f.awaited {
		f.awaited = 0
	}
}

// extendsRun adds a record that is ahead to the current run of such records. It reports whether the
// run shows that all times of the partition are ahead. The three terms of the result are the last
// three cases at the top of this file, in that order. written is the result of writtenAt.
func (f *future) extendsRun(r *record.Record, written int64) bool {
	t := r.Timestamp
	f.run++
	if f.run == 1 {
		f.first, f.began, f.offset = t, written, r.Offset
		return false
	}
	return f.last == record.NoTime || t-f.first >= f.first-max(f.last, f.began) ||
		f.run >= longRun && written-f.began >= longRunMillis
}

// reportFuture counts records in the notice future_time, with the first one's offset as the example.
// They were ahead, and a punctual record has followed, which shows that they came from a fast clock.
func (p *partition) reportFuture(offset int64, records int) {
	counters := p.source.report.counters
	example := notice.Example{Source: p.at.Source, Partition: p.at.Partition, Offset: offset}
	if counters.Count(notice.FutureTime) {
		counters.Keep(notice.FutureTime, example)
	}
	counters.Add(notice.FutureTime, int64(records-1))
}

// believeLast handles a partition that is read to its end (p.caughtUp is set), and whose last
// records were ahead and have not raised the watermark. No further record may come to confirm their
// time, so it is believed once wall, the present wall clock, has reached it. If the wall clock had
// passed it already when they were read (p.wall), the partition must also have been without records
// for its quiet period (source.quietPeriod). Until then, a partition with event time advances with
// presentTime.
//
// In a replay up to a cut, the time is believed only if the running job had believed it too
// (cutEnd.allows).
func (p *partition) believeLast(wall time.Time) {
	t := p.future.awaited
	if t == 0 || p.caughtUp.IsZero() {
		return
	}

	isLast := t > p.wall || p.isQuietFor(p.source.quietPeriod())
	if p.cut != nil {
		isLast = p.cut.allows(t - p.source.disorder)
	}
	switch {
	case t <= wall.UnixMilli() && isLast:
		p.future.reach(t)
		p.advanceTo(t)
	case p.source.timed() && p.cut == nil:
		p.advanceTo(min(t, p.presentTime()))
	}
}

// presentTime returns the event time that a punctual record would have now, or record.NoTime.
// A mirrored topic may be hours behind the wall clock, and jumping to the wall clock would make its
// next records late. So until the partition has been silent for the quiet period, the result is only
// its last believed time plus the length of the silence.
func (p *partition) presentTime() int64 {
	now := p.caughtUp
	// Producers may still hold records from an outage, so the time for which the partition was out
	// of sight is subtracted.
	if p.idle {
		unseen := p.quiet.checked.Sub(p.quiet.horizon()) - p.quiet.idle
		now = now.Add(-unseen)
	}

	silent := min(p.quiet.length, p.caughtUp.Sub(time.UnixMilli(p.wall)))
	switch {
	case silent >= p.source.quietPeriod():
		return now.UnixMilli()
	case p.future.last > 0:
		return min(p.future.last+silent.Milliseconds(), now.UnixMilli())
	}
	return record.NoTime
}

// advanceTo advances the clock between two batches. It also updates the trails (trail.go), as
// Clock.Done does after a batch, or idle partitions could not follow the new time.
func (p *partition) advanceTo(t int64) {
	p.observe(t)
	for i := range p.quiet.trails {
		p.quiet.trails[i].read(p.offset, p.clock.Greatest)
	}
}

// doubt handles a restored watermark that lies in the far future, and would make every correct
// record late. It sets the stored clock aside until the next record shows whether such times are
// normal here (resolveDoubt). Meanwhile the partition has the watermark lowest, which is the stored
// one of its source, and which no operator has passed. If that is in the far future too, the wall
// clock takes its place. A watermark above record.MaxTime is a marker and not an event time, so it
// is left alone.
func (p *partition) doubt(lowest int64, wall time.Time) {
	far := wall.UnixMilli() + record.FarFuture + p.source.tolerated
	if p.clock.Watermark <= far || p.clock.Watermark > record.MaxTime {
		return
	}

	p.future.stored = new(p.clock)
	if lowest > far {
		lowest = wall.UnixMilli() - p.source.disorder
	}
	p.clock.Watermark, p.clock.Greatest = lowest, record.NoTime
}

// resolveDoubt restores the stored clock if the next record lies in the far future too.
func (p *partition) resolveDoubt(t int64) {
	if stored := p.future.stored; t > p.wall+record.FarFuture {
		p.clock.Watermark, p.clock.Greatest = stored.Watermark, stored.Greatest
	}
	p.future.stored = nil
}
