package sourceclock

import (
	"sort"
	"time"

	"github.com/weirstream/weir/internal/base/fifo"
	"github.com/weirstream/weir/record"
)

// An idle partition may follow the event times of the others, but only those that have been in
// Kafka for its idle period. With idle: 10s, a record of 12:00 that is written now lets idle
// partitions rise towards 12:00 in ten seconds. This file delays the times in that way, and
// follow.go uses them.

// trail finds the greatest event time among the records of a partition that have been in Kafka for
// at least a given age.
//
// A record was in Kafka when the consumer first saw an end offset beyond it, however much later the
// subtask reads it. All records of a backlog therefore become old enough at the same moment. From
// then on, the result advances as fast as the subtask reads them.
type trail struct {
	age time.Duration
	// marks are the end offsets that were seen less than age ago, oldest first.
	marks fifo.Queue[mark]
	// began is when the last mark was first added. Unlike mark.seen, it stays when a later end
	// offset is merged into that mark.
	began time.Time
	// oldEnd is the greatest end offset that was seen at least age ago.
	oldEnd int64
	// greatest is the result, as of the last call of advance. It is record.NoTime at first.
	greatest int64
	// resumed is set when the partition delivers a record after a quiet period of at least age. It
	// is the event time of that record minus age, and record.NoTime at first. partition.lead uses
	// it while greatest still dates from before the quiet period.
	resumed int64
}

// mark says that the records before end were in Kafka at the time seen. greatest is the greatest
// event time among those that were read.
type mark struct {
	seen          time.Time
	end, greatest int64
}

// marksPerAge bounds the length of trail.marks. Merging marks makes a record count later, by at most
// age / marksPerAge.
const marksPerAge = 64

// newTrail returns the trail of a partition whose records before offset were read by earlier attempts.
func newTrail(age time.Duration, now time.Time, offset, greatest int64) trail {
	t := trail{age: age, began: now, oldEnd: -1, greatest: record.NoTime, resumed: record.NoTime}
	t.marks.Push(mark{now, offset, greatest})
	return t
}

// arrived notes a greater end offset.
func (t *trail) arrived(now time.Time, end int64) {
	t.advance(now)
	if marks := t.marks.All(); len(marks) > 0 && now.Sub(t.began) <= t.age/marksPerAge {
		last := &marks[len(marks)-1]
		last.seen, last.end = now, max(last.end, end)
		return
	}
	t.began = now
	t.marks.Push(mark{now, end, record.NoTime})
}

// read notes the greatest event time of the records before offset, which is at most the last end offset.
func (t *trail) read(offset, greatest int64) {
	if offset <= t.oldEnd {
		t.greatest = max(t.greatest, greatest)
		return
	}
	marks := t.marks.All()
	if i := sort.Search(len(marks), func(i int) bool { return marks[i].end >= offset }); i < len(marks) {
		marks[i].greatest = greatest
	}
}

// advance updates greatest with the records that have now been in Kafka for at least age.
func (t *trail) advance(now time.Time) {
	for m, ok := t.marks.First(); ok && now.Sub(m.seen) >= t.age; m, ok = t.marks.First() {
		t.oldEnd, t.greatest = max(t.oldEnd, m.end), max(t.greatest, m.greatest)
		t.marks.Pop()
	}
}
