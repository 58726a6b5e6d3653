package join

import (
	"bytes"
	"time"

	"github.com/weirstream/weir/internal/base/fifo"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// A service writes an order and then closes or deletes its cart. The order waits until the lookup
// has read the table of carts to its end, so the change of the cart often reaches the lookup first.
// A lookup therefore remembers the recent changes of its table, and past.go undoes them for earlier
// records. Checkpoints do not store them.

const (
	// recentPeriod is how long a change is remembered. If a producer's clock is wrong, a change can
	// be undone by mistake, but only for that long.
	recentPeriod = time.Second
	// recentBytes limits the memory of each changeQueue, and recentPerKey the changes of a lookup key.
	// At either limit the oldest changes are forgotten, with a notice if they are deletions.
	recentBytes, recentPerKey = 4 << 20, 1024
	// recentOverhead estimates the memory of a change beside its keys and its row.
	recentOverhead = 192
)

// recentChange is a change of a row. It has the old row, which has no Value before an insertion.
type recentChange struct {
	// lookupKey is the key by which records find the row. It is the join key, except in a lookup
	// with lanes.
	lookupKey string
	row       half
	deletes   bool
	// dated is true if the Kafka timestamp is credible enough to show that the change was written
	// after a record; see past.go.
	dated bool
	// forgotten is true once the change has left its keyChanges.
	forgotten bool
	// written is the Kafka timestamp. greatest is the greatest one of the lookup key up to this change.
	written, greatest int64
	// seen is when the change reached the lookup, by recentChanges.clock.
	seen time.Duration
}

func (ch *recentChange) size() int {
	return recentOverhead + len(ch.lookupKey) + len(ch.row.Key) + len(ch.row.Value)
}

// changeQueue has changes in the order of their arrival.
type changeQueue struct {
	fifo.Queue[*recentChange]
	bytes int
}

// keyChanges has the last changes of a lookup key in the order of their arrival, and counts the
// deletions among them.
type keyChanges struct {
	list      []*recentChange
	deletions int
}

// recentChanges has the last changes of a table in one subtask. A nil value remembers nothing.
type recentChanges struct {
	// clock measures for how long a change has been remembered. now is the wall clock, with which
	// Kafka timestamps are compared.
	clock   func() time.Duration
	now     func() time.Time
	notices *notice.Counters
	// eachChange is true if each record of the join stands for one input record, and has its Kafka
	// timestamp. Without that, the timestamps cannot justify undoing an update, and only deletions
	// are undone.
	eachChange bool
	// The queue deletions has the deletions, and the later changes of their lookup keys. others has
	// the rest. The queues are separate so that a flood of updates displaces no deletion.
	deletions, others changeQueue
	byKey             map[string]keyChanges
}

// newRecentChanges returns nil for a lookup that needs no such memory. An ordered join takes
// changes and records in the order of their event times, and a file sends no changes. A context
// without LookupClock turns the memory off, and so does a bug that a test has planted.
func newRecentChanges(out *output) *recentChanges {
	if out.ctx.LookupClock == nil || out.Ordered || out.File || planted.Is(planted.ForgetDeletions) {
		return nil
	}
	return &recentChanges{
		clock: out.ctx.LookupClock, now: out.ctx.Now, notices: out.ctx.Notices,
		eachChange: out.ctx.EachChange && !planted.Is(planted.ForgetUpdates), byKey: map[string]keyChanges{},
	}
}

// wants reports whether the change of the call should be added. The changes that load the table are
// not remembered.
func (m *recentChanges) wants(c *keyed.Call) bool { return m != nil && !c.Loading() }

// isDated reports whether the Kafka timestamp of a record or a change is credible enough to decide
// whether an update is undone.
func (m *recentChanges) isDated(r *record.Record) bool { return m.eachChange && r.Dated }

// needsUpdate reports whether the update r must be remembered. There are two reasons: its timestamp
// allows undoing it, or its lookup key has remembered changes, which can be undone only from a list
// without gaps.
func (m *recentChanges) needsUpdate(lookupKey []byte, r *record.Record) bool {
	return m.isDated(r) || len(m.of(lookupKey)) > 0
}

// add remembers that r has replaced the row old by row, which is nil for a deletion. It ignores the
// deletion of a row that did not exist, and an update that needsUpdate does not ask for.
func (m *recentChanges) add(lookupKey []byte, old half, row []byte, r *record.Record) {
	if row == nil && old.Value == nil || row != nil && old.Value != nil && !m.needsUpdate(lookupKey, r) {
		return
	}

	changes, queue := m.byKey[string(lookupKey)], &m.others
	switch {
	case row == nil:
		changes.deletions++
		queue = &m.deletions
	case changes.deletions > 0:
		queue = &m.deletions
	}

	ch := &recentChange{
		lookupKey: string(lookupKey), row: half{Key: bytes.Clone(old.Key), Value: bytes.Clone(old.Value)},
		deletes: row == nil, dated: m.isDated(r), written: r.KafkaTime(), greatest: r.KafkaTime(), seen: m.clock(),
	}
	if n := len(changes.list); n > 0 {
		ch.greatest = max(ch.greatest, changes.list[n-1].greatest)
	}
	queue.Push(ch)
	queue.bytes += ch.size()
	changes.list = append(changes.list, ch)
	m.byKey[ch.lookupKey] = changes

	if len(changes.list) > recentPerKey {
		m.forgetThrough(changes.list[0], ch.seen-recentPeriod)
	}
	m.expire(ch.seen - recentPeriod)
}

// expire forgets the changes that were seen before since, and those beyond recentBytes.
func (m *recentChanges) expire(since time.Duration) {
	for _, q := range [...]*changeQueue{&m.others, &m.deletions} {
		for ch, ok := q.First(); ok && (ch.seen < since || q.bytes > recentBytes); ch, ok = q.First() {
			q.Pop()
			q.bytes -= ch.size()
			m.forgetThrough(ch, since)
		}
	}
}

// forgetThrough removes the given change and all earlier ones from their lookup key, whose list
// must not have gaps. since is the start of recentPeriod. A deletion that arrived within that
// period is forgotten too early, and is counted in a notice.
func (m *recentChanges) forgetThrough(last *recentChange, since time.Duration) {
	changes := m.byKey[last.lookupKey]
	for !last.forgotten {
		ch := changes.list[0]
		changes.list[0], changes.list = nil, changes.list[1:]
		ch.forgotten = true
		if ch.deletes {
			changes.deletions--
		}
		if ch.deletes && ch.seen >= since {
			m.notices.Add(notice.DeletionForgotten, 1)
		}
	}

	if len(changes.list) == 0 {
		delete(m.byKey, last.lookupKey)
	} else {
		m.byKey[last.lookupKey] = changes
	}
}

// of returns the changes of a lookup key.
func (m *recentChanges) of(lookupKey []byte) []*recentChange {
	if m == nil || len(m.byKey) == 0 {
		return nil
	}
	m.expire(m.clock() - recentPeriod)
	return m.byKey[string(lookupKey)].list
}
