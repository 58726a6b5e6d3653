package keyed

import "github.com/weirstream/weir/record"

// An operator with a TTL passes live records on at once, and sorts those of a backlog. This file
// tells the two apart. A job that keeps up gets a sale of 12:00 at about 12:00. A job that has been
// down gets the sales of several hours within seconds.

// All times of this file are in milliseconds.
const (
	// staleAfter is how long a report that the sources have no backlog (record.Front.Current) is
	// trusted. An older one, as after a pause of the process, proves nothing. liveness.slack is
	// added, because the clocks of two instances may differ.
	staleAfter = 3000
	// minSlack and maxSlack bound liveness.slack, which is otherwise a hundredth of the TTL.
	minSlack, maxSlack = 1000, 60_000
	// unplaced is the place of a record that is from the future or has no time, and that arrives
	// before any record with a usable time. It waits until the sources tell which times the others
	// have.
	unplaced = record.Initial + 1
)

// liveness tells live records from those of a backlog. Live records arrive while all partitions are
// read to their ends, and their times keep pace with the wall clock.
type liveness struct {
	ttl int64
	// slack is how far a time may be from the expected one.
	slack int64
	// now is the wall clock at the start of the batch.
	now int64
	// shift is how far the last unexpected time was from the wall clock. A time is unexpected if it is
	// the greatest so far, and neither near the wall clock nor at the previous shift from it.
	shift shift
	// greatest is the greatest time so far. punctual is true if it was near the wall clock.
	greatest int64
	punctual bool
	// least is the least time so far. onTime is when, by the wall clock, a live record last had a
	// time near the wall clock.
	least, onTime int64
	// unread is the greatest time that has started or belonged to a backlog, or record.NoTime.
	// Other partitions may have unread records before it; see noteBacklog.
	unread int64
}

// shift is the distance (millis) of a record's time from the wall clock, and the wall-clock time at
// which it was measured (seen). With a lagging mirror topic or a wrong time zone, live records keep
// that distance.
type shift struct{ millis, seen int64 }

func newLiveness(ttl int64) liveness {
	return liveness{
		ttl: ttl, slack: slackOf(ttl), greatest: unplaced, unread: record.NoTime,
		least: record.EndOfTime, onTime: record.NoTime,
	}
}

func slackOf(ttl int64) int64 { return min(max(ttl/100, minSlack), maxSlack) }

// accepts notes a record with the time t, and reports whether it is live. No record is live while
// the sources have a backlog. Otherwise a record is live in three cases:
//
//   - Its time is near the wall clock.
//   - Its time is not after the greatest so far, so it is merely out of order.
//   - Its time is as far from the wall clock as the last unexpected one, as with a wrong time zone,
//     and the sources have caught up since then.
//
// Any other time is a leap, and starts a backlog.
func (l *liveness) accepts(t int64, front *record.Front) bool {
	current := l.isCurrent(front)
	punctual := l.isNear(t, l.now)
	straggles := t <= l.greatest
	if t > l.greatest {
		l.greatest, l.punctual = t, punctual
	}
	l.least = min(l.least, t)
	if punctual && current {
		l.onTime = l.now
	}

	switch {
	case punctual, straggles:
		return current
	case l.isNear(t, l.now+l.shift.millis):
		return current && front.Current > l.shift.seen
	}

	l.shift = shift{millis: t - l.now, seen: l.now}
	l.noteBacklog(t)
	return false
}

// isCurrent reports whether the sources have no backlog. They must have read beyond l.unread, and
// must have reported recently that no partition has a backlog.
func (l *liveness) isCurrent(front *record.Front) bool {
	isRead := l.unread == record.NoTime || max(front.Read, front.Released) > l.unread
	return isRead && front.Current >= l.now-staleAfter-l.slack
}

func (l *liveness) isNear(t, expected int64) bool {
	return t >= expected-l.slack && t <= expected+l.slack
}

// noteBacklog lets no record count as live until all partitions are read beyond t.
func (l *liveness) noteBacklog(t int64) {
	l.unread = max(l.unread, t)
	l.greatest = max(l.greatest, t)
}

func (l *liveness) endBacklog() { l.unread = record.NoTime }

// horizon returns the last time that is not in the future.
func (l *liveness) horizon() int64 { return l.now + l.slack }

// isFuture reports whether t probably comes from a producer whose clock is fast. t must be ahead of
// the wall clock while the other times are not. The others are not ahead if Front.Greatest is not.
// Even if it is, t counts as future as long as some producer has the right time: a record near the
// wall clock came within the last TTL, and Front.Settled is not ahead.
func (l *liveness) isFuture(t int64, front *record.Front) bool {
	if t <= l.horizon() {
		return false
	}
	return front.Greatest <= l.horizon() || l.onTime > l.now-l.ttl && front.Settled <= l.horizon()
}

// present returns the time at which a record from the future counts. That is the greatest time so
// far. If that time was near the wall clock, the result is at least the wall clock.
func (l *liveness) present() int64 {
	if l.punctual {
		return max(l.greatest, l.now)
	}
	return l.greatest
}
