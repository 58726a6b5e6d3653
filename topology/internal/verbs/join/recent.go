package join

import (
	"bytes"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/fifo"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// A service writes an order and then deletes its cart. The order waits until the table is current, so
// the deletion often reaches the lookup first. A lookup therefore remembers recent deletions, and
// undoes those whose Kafka timestamps are not before that of the record. Checkpoints do not store them.

const (
	// recentPeriod is how long a change is remembered. A wrong clock can hide a deletion for that long.
	recentPeriod = time.Second
	// recentReach is how many milliseconds a record may precede a change that is undone for it. An older
	// record is part of a backlog, or its timestamp is not the time of its write.
	recentReach = 30_000
	// recentBytes limits the memory of one lookup in one subtask, and recentPerKey the changes that one
	// record is compared with. The oldest changes give way, with a notice.
	recentBytes, recentPerKey = 4 << 20, 1024
	// recentOverhead estimates the memory of a change beside its keys and its row.
	recentOverhead = 192
)

// recentChange is a change of a row. It has the old row, which has no Value before an insertion.
type recentChange struct {
	lookupKey string
	row       half
	deletes   bool
	// forgotten is true once the notice has counted the change.
	forgotten bool
	// written is the Kafka timestamp, and seen is the time of recentChanges.clock.
	written int64
	seen    time.Duration
}

func (ch *recentChange) size() int {
	return recentOverhead + len(ch.lookupKey) + len(ch.row.Key) + len(ch.row.Value)
}

// follows reports whether the change was written after r. inTie is the result for equal timestamps.
func (ch *recentChange) follows(r *record.Record, inTie bool) bool {
	later := ch.written - r.KafkaTime()
	return later <= recentReach && (later > 0 || later == 0 && inTie)
}

// recentChanges has the last changes of a table. A nil value remembers nothing.
type recentChanges struct {
	clock   func() time.Duration
	notices *notice.Counters
	// all and each list of byKey are in the order of arrival.
	all   fifo.Queue[*recentChange]
	byKey map[string][]*recentChange
	bytes int
}

func newRecentChanges(out *output) *recentChanges {
	if out.ctx.LookupClock == nil || out.Ordered || out.File || planted.Is(planted.ForgetDeletions) {
		return nil
	}
	return &recentChanges{clock: out.ctx.LookupClock, notices: out.ctx.Notices, byKey: map[string][]*recentChange{}}
}

// wants reports whether the change of the call should be added.
func (m *recentChanges) wants(c *keyed.Call) bool { return m != nil && !c.Loading() }

// add remembers that r has replaced the row old by row. An update matters only behind a deletion.
func (m *recentChanges) add(lookupKey []byte, old half, row []byte, r *record.Record) {
	if row == nil && old.Value == nil || row != nil && old.Value != nil && !m.hasDeletion(lookupKey) {
		return
	}

	ch := &recentChange{
		lookupKey: string(lookupKey), row: half{Key: bytes.Clone(old.Key), Value: bytes.Clone(old.Value)},
		deletes: row == nil, written: r.KafkaTime(), seen: m.clock(),
	}
	m.all.Push(ch)
	m.byKey[ch.lookupKey] = append(m.byKey[ch.lookupKey], ch)
	m.bytes += ch.size()
	m.expire()
	if list := m.byKey[ch.lookupKey]; len(list) > recentPerKey {
		m.countForgotten(list[len(list)-recentPerKey-1])
	}
}

// countForgotten reports a change that a limit hides before the end of recentPeriod.
func (m *recentChanges) countForgotten(ch *recentChange) {
	if ch.deletes && !ch.forgotten {
		ch.forgotten = true
		m.notices.Add(notice.DeletionForgotten, 1)
	}
}

func (m *recentChanges) expire() {
	since := m.clock() - recentPeriod
	for ch, ok := m.all.First(); ok && (ch.seen < since || m.bytes > recentBytes); ch, ok = m.all.First() {
		if ch.seen >= since {
			m.countForgotten(ch)
		}
		m.all.Pop()
		m.bytes -= ch.size()
		list := m.byKey[ch.lookupKey]
		list[0] = nil
		if len(list) == 1 {
			delete(m.byKey, ch.lookupKey)
		} else {
			m.byKey[ch.lookupKey] = list[1:]
		}
	}
}

// of returns the changes of a lookup key.
func (m *recentChanges) of(lookupKey []byte) []*recentChange {
	if m == nil || m.all.Len() == 0 {
		return nil
	}
	m.expire()
	changes := m.byKey[string(lookupKey)]
	return changes[max(len(changes)-recentPerKey, 0):]
}

func (m *recentChanges) hasDeletion(lookupKey []byte) bool {
	return slices.ContainsFunc(m.of(lookupKey), func(ch *recentChange) bool { return ch.deletes })
}

// lastDeleted returns the newest version of a row that is now deleted, or no row if all deletions
// precede r. An older version could be one that was replaced before r was written.
func (m *recentChanges) lastDeleted(primaryKey []byte, r *record.Record) half {
	deletions := m.of(primaryKey)
	if !slices.ContainsFunc(deletions, func(ch *recentChange) bool { return ch.follows(r, true) }) {
		return half{}
	}
	return deletions[len(deletions)-1].row
}

// after returns the rows that a lookup key had when r was written, and that are now deleted. If there
// are any, former has the value that each changed row had then, or nil.
func (m *recentChanges) after(lookupKey []byte, r *record.Record) (deleted []half, former map[string][]byte) {
	changes := m.of(lookupKey)
	place := placeInTie(changes, r.KafkaTime())
	follows := func(i int) bool { return changes[i].follows(r, i >= place) }
	undoesDeletion := false
	for i, ch := range changes {
		undoesDeletion = undoesDeletion || ch.deletes && follows(i)
	}
	if !undoesDeletion {
		return nil, nil
	}

	former = map[string][]byte{}
	exists := map[string]bool{}
	for i, ch := range changes {
		key := string(ch.row.Key)
		exists[key] = !ch.deletes
		if _, decided := former[key]; !decided && follows(i) {
			former[key] = ch.row.Value
			deleted = append(deleted, ch.row)
		}
	}
	return slices.DeleteFunc(deleted, func(row half) bool { return row.Value == nil || exists[string(row.Key)] }), former
}

// placeInTie returns the index from which the changes with a record's timestamp count as later than
// the record. That is the first deletion after the last return of a deleted row. An earlier place
// could show a version that was replaced before the record was written.
func placeInTie(changes []*recentChange, timestamp int64) int {
	place, deleted := len(changes), map[string]bool{}
	for i, ch := range changes {
		switch {
		case ch.written != timestamp:
		case ch.deletes:
			deleted[string(ch.row.Key)] = true
			place = min(place, i)
		case deleted[string(ch.row.Key)]:
			delete(deleted, string(ch.row.Key))
			place = len(changes)
		}
	}
	return place
}
