package keyed

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// A record that waits for a TTL is in the state when a checkpoint is taken, so its offset is
// committed before its results exist. The job reports such a checkpoint as unfinished, and tells
// since which checkpoint the oldest record has been waiting.
//
// Storing a checkpoint number with each record would be costly. Records leave the queue in the
// order of their places, so it is enough to note the greatest place that was added between each
// barrier and the one before. That note is the barrier's mark. If barrier 7 has the mark 10:05 and
// barrier 8 has 10:09, then a queue that begins at 10:06 has no record left from barrier 7, and the
// answer is 8.

// maxBarrierMarks bounds barrierMarks.list. Later barriers share the last entry.
const maxBarrierMarks = 1024

// barrierMarks has a mark for each barrier whose new records may still be in the queue, oldest
// first.
type barrierMarks struct {
	// greatest is the greatest place that was added since the last barrier, if added is true.
	greatest int64
	added    bool
	list     []barrierMark
}

// barrierMark has the greatest place of the records that were queued between the barrier of
// checkpoint and the previous one.
type barrierMark struct {
	checkpoint record.CheckpointID
	place      int64
}

func (m *barrierMarks) add(place int64) {
	if !m.added || place > m.greatest {
		m.greatest, m.added = place, true
	}
}

// postpone notes that a record has moved to a later place. It is not known under which mark the
// record was queued, so the oldest mark is raised. The wait may then be reported too long, but
// never too short.
func (m *barrierMarks) postpone(place int64) {
	if len(m.list) > 0 {
		m.list[0].place = max(m.list[0].place, place)
	}
}

// pass notes barrier n. least is a lower bound on the places of the waiting records, so marks below
// it are dropped. pass returns the earliest barrier at which one of the waiting records was already
// queued, or 0 if none waits.
func (m *barrierMarks) pass(n record.CheckpointID, least int64) record.CheckpointID {
	switch {
	case !m.added:
	case len(m.list) < maxBarrierMarks:
		m.list = append(m.list, barrierMark{n, m.greatest})
	default:
		last := &m.list[len(m.list)-1]
		last.place = max(last.place, m.greatest)
	}
	m.added = false

	m.list = slices.DeleteFunc(m.list, func(mark barrierMark) bool { return mark.place < least })
	if len(m.list) == 0 {
		return 0
	}
	return m.list[0].checkpoint
}

// WaitsByKey reports whether only live records wait, each for the expiry of its own key.
func (o *Operator) WaitsByKey() bool {
	b := o.backlog
	return !b.isEmpty() && !b.carrying && b.waiting.first > max(b.end, unplaced) && b.waiting.others == record.NoTime
}

// WaitingSince must be called at each barrier n. It returns the earliest barrier at which one of
// the records that now wait for a TTL was already queued. It returns 0 if none waits.
func (o *Operator) WaitingSince(n record.CheckpointID) record.CheckpointID {
	switch b := o.backlog; {
	case b == nil:
		return 0
	// The least place is unknown, so all marks stay. Either the queue is not ready, or it begins
	// with records at the time record.Beginning, to which backlog.overtake moves them.
	case !o.queue.Ready(), o.queue.Next() <= record.Beginning:
		return b.marks.pass(n, record.NoTime)
	case b.isEmpty():
		return b.marks.pass(n, record.EndOfTime)
	default:
		return b.marks.pass(n, max(b.waiting.first, o.queue.Next()))
	}
}
