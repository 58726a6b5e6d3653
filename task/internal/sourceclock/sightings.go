package sourceclock

import (
	"sort"
	"time"

	"github.com/weirstream/weir/record"
)

// A partition that is read to its end may advance its front to 12:00 only if it was still at its
// end some time after another partition had a record of 12:00. That needs an answer to the question
// "which times were in Kafka a second ago, or ten seconds ago?" This file keeps the history for it.

const (
	// sightingStep is the precision of the newest sightings.
	sightingStep = 100 * time.Millisecond
	// maxSightings bounds their number. If one is dropped, its records count as having been in Kafka
	// only from the next sighting on, which can delay a front but never advances it too early.
	maxSightings = 512
)

// sightings answers, for a past moment, how far the times of the records in Kafka had got by then.
// The records of a backlog were all in Kafka before they are read, so they share one sighting, whose
// times are raised as the reading proceeds. All moments are those of the stopwatch.
type sightings struct {
	list []sighting
	// began is when the last sighting was added.
	began time.Time
}

// sighting says that the records which its progress covers were in Kafka at the moment sighting.at.
type sighting struct {
	readProgress
	at time.Time
}

// note adds the current progress to the history. If nothing has arrived in Kafka since the last
// sighting, the newly read records were there at its moment already, so it keeps that moment.
func (s *sightings) note(r readProgress, now time.Time) {
	last := len(s.list) - 1
	switch {
	case last >= 0 && s.list[last].arrivals == r.arrivals:
		s.list[last].readProgress = r
	// The last sighting is very recent, so this one replaces it. Its records then count a little
	// later.
	case last >= 0 && now.Sub(s.began) < sightingStep:
		s.list[last] = sighting{r, now}
	default:
		s.thin()
		s.list, s.began = append(s.list, sighting{r, now}), now
	}
}

// thin drops every second sighting in the older half of a full list.
func (s *sightings) thin() {
	if len(s.list) < maxSightings {
		return
	}

	kept := s.list[:0]
	for i, one := range s.list {
		if i%2 == 0 || i >= maxSightings/2 {
			kept = append(kept, one)
		}
	}
	s.list = kept
}

// before returns the progress that covers only the records which were in Kafka at a moment.
func (s *sightings) before(moment time.Time) readProgress {
	i := sort.Search(len(s.list), func(i int) bool { return s.list[i].at.After(moment) })
	if i == 0 {
		return readProgress{greatest: record.NoTime, greatestOfStreams: record.NoTime}
	}
	return s.list[i-1].readProgress
}

// instant is a moment on the wall clock and on the stopwatch.
type instant struct{ wall, watch time.Time }

// reach is the last moment at which Kafka had no record that the partition has yet to deliver. It
// is zero at first.
//
// A fetch rarely finds a busy partition at its end, and never one with an open transaction. The
// moment at which an end offset became known therefore counts too, once that offset is reached.
type reach struct {
	instant
	// complete is the same moment on the wall clock, but does not pass an open transaction.
	complete time.Time
	// goal is an end offset that has yet to be reached, or 0. goalSeen is when it became known.
	goal     int64
	goalSeen instant
	// arrivals counts how often a record was read that was not known to be in Kafka before. The
	// field counted is the end offset that was known at the last such time, so reading up to it
	// adds no arrival.
	arrivals, counted int64
}

func (r *reach) raise(to instant) {
	if !to.watch.Before(r.watch) {
		r.instant = to
	}
}

// noteComplete notes that the partition has delivered all records that it had at a moment.
func (r *reach) noteComplete(at instant) {
	r.raise(at)
	if at.wall.After(r.complete) {
		r.complete = at.wall
	}
}

// noteEnd makes a greater end offset the goal, unless an earlier goal is still awaited. If each new
// end replaced the goal, a busy partition would never reach it.
func (r *reach) noteEnd(end int64, now instant) {
	if r.goal == 0 {
		r.goal, r.goalSeen = end, now
	}
}

// noteRead notes that the records before offset are read. end is the greatest known end offset.
func (r *reach) noteRead(offset, end int64) {
	if offset > r.counted {
		r.arrivals++
		r.counted = end
	}
	if r.goal > 0 && offset >= r.goal {
		r.noteComplete(r.goalSeen)
		r.goal = 0
	}
}

func (r *reach) isStale(watch time.Time) bool {
	return r.wall.IsZero() || watch.Sub(r.watch) > staleAfter
}
