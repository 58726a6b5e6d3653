package consumer

import (
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/record"
)

// Each response tells where a partition ends. All later offsets were written after its request, so
// once the job has read that far, none of its unread records is older. This holds also for a job that
// always lags a little, and so never is at the present end. This file keeps those ends and times.

const (
	// endSpacing makes the time between two remembered ends at least 1/32 of the age of the oldest.
	// A steady lag thus needs about 32 of them, and a lag of a year fewer than 700.
	endSpacing = 32
	// minEndSpacing is the least time between two remembered ends.
	minEndSpacing = 100 * time.Millisecond
)

// pastEnds remembers where a partition has ended. The holder adds to it, and any goroutine may read it.
type pastEnds struct {
	mu sync.Mutex
	// list is sorted by offset and time. Its first entry also stands for all lower offsets. It is
	// empty until the job has begun to read the partition.
	list []leaderEnd
	// firstEnd and from are the fields of readmark.Mark.
	firstEnd, from int64
}

// restore continues from a stored mark.
func (e *pastEnds) restore(m readmark.Mark) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !m.Since.IsZero() {
		e.list, e.firstEnd, e.from = []leaderEnd{{sent: m.Since}}, m.FirstEnd, m.From
	}
}

// note adds the end in a response. It takes the last stable offset, because Kafka compacts nothing
// beyond that. got may be nil.
func (e *pastEnds) note(got *wire.Fetched, sent time.Time) {
	if got == nil || got.Code != 0 || got.LastStable < 0 {
		return
	}
	// The monotonic clock may stand still while the machine is suspended, and the log cleaner does not.
	end := leaderEnd{offset: got.LastStable, sent: sent.Round(0)}

	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.list) == 0 {
		e.list, e.firstEnd = append(e.list, leaderEnd{sent: end.sent}), end.offset
	}

	spacing := max(end.sent.Sub(e.list[0].sent)/endSpacing, minEndSpacing)
	n := len(e.list)
	if n > 2 && e.list[n-1].sent.Sub(e.list[n-2].sent) < spacing {
		n--
	}
	for n > 0 && e.list[n-1].offset >= end.offset {
		n--
	}
	e.list = append(e.list[:n], end)
}

// indexAt returns the entry that applies at an offset. The caller holds the lock.
func (e *pastEnds) indexAt(offset int64) int {
	i := 0
	for i+1 < len(e.list) && e.list[i+1].offset <= offset {
		i++
	}
	return i
}

// markAt returns the mark for an offset, without the names of the partition.
func (e *pastEnds) markAt(offset int64) (m readmark.Mark) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.list) > 0 {
		m.Since = e.list[e.indexAt(offset)].sent.UTC()
	}
	if offset < e.firstEnd {
		m.FirstEnd = e.firstEnd
	}
	if offset < e.from {
		m.From = e.from
	}
	return m
}

// forgetBefore drops the entries that only lower offsets need.
func (e *pastEnds) forgetBefore(offset int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = slices.Delete(e.list, 0, e.indexAt(offset))
}

// Mark returns the mark that a checkpoint stores with the offset of a partition. Later calls must not
// have a lower offset. Any goroutine may call it.
func (c *Consumer) Mark(at record.SourcePartition, offset int64) readmark.Mark {
	c.mu.Lock()
	p := c.mu.byAt[at]
	c.mu.Unlock()

	p.ends.forgetBefore(offset)
	m := p.ends.markAt(offset)
	m.Source, m.Topic, m.Partition = p.source, p.topic, at.Partition
	return m
}

// restoreMark gives a partition its mark. A partition that was added since the checkpoint takes the
// time of the others, because its tombstones can delete rows that the job has read from those.
func (p *partition) restoreMark(marks readmark.List) {
	m, found := marks.Of(p.source, p.topic, p.at.Partition)
	if !found {
		m.Since = marks.Latest(p.source, p.topic)
	}
	p.ends.restore(m)
}
