package aggregate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/verb"
)

// A restore passes the stored entries through a Migration if the aggregate has other fields,
// another TTL or another form than before. If an edit adds sum(price) beside count(), each entry is
// rewritten with its count and an empty sum.
//
// The migration also drops the entries that have expired but are still in the checkpoint. Otherwise
// an edit that removes the TTL would bring them back. Each key group has a mark (expiry.Mark), also
// called its clock entry. The mark has the time that the group has reached, and a threshold: an
// entry whose TTL runs from an earlier time has expired. So the migration must get the marks before
// the entries of the keys. They are in clockTable for a TTL by processing time, and in eventTable
// for one by event time.

const valuesTable = "values"

// Migration turns state of one layout into that of another. One goroutine uses it.
type Migration struct {
	// from is the stored layout, and to is that of the new pipeline.
	from, to *Layout
	// since is the time of last use for the entries whose stored time is missing or unusable: they
	// gain a TTL, or it switches between event time and processing time. It is unrelated to
	// expiry.Mark.Since, which is the stored threshold.
	since int64
	// sources has, for each new field, the index of the stored field that it continues, or -1.
	sources []int
	// before reads the stored entries, and after builds the new ones. invalid is set if one of the
	// layouts has a field that this binary does not know.
	before, after *storedEntries
	invalid       error
	seen          seenMigration
	buf           []byte
	// exist has the threshold of each key group in Unix milliseconds, if the stored state had a TTL.
	// An entry still exists if its TTL runs from that time or a later one.
	exist map[record.KeyGroup]int64
}

// NewMigration returns a migration that carries over the compatible fields. The other fields of the
// new layout start empty, and fields that it lacks are dropped. The new entries are always in
// form 3.
func NewMigration(from, to *Layout) *Migration {
	written := *to
	written.Form = thirdForm
	before, fromErr := from.entries()
	after, toErr := written.entries()
	// shared converts the fields of a layout to the type of package accumulate, whose Match finds the
	// stored field for each new one.
	m := &Migration{
		from: from, to: to, before: before, after: after, invalid: errors.Join(fromErr, toErr),
		sources: to.shared().Match(from.shared()), exist: map[record.KeyGroup]int64{},
	}

	for at, i := range m.sources {
		if i < 0 || from.Fields[i].Fits(to.Fields[at]) == Never {
			m.sources[at] = -1
		} else if to.Fields[at].isDistinct() {
			m.seen.add(from.seenPlaceOf(i), to.seenPlaceOf(at))
		}
	}
	return m
}

// Since sets the time of last use for the entries that gain a TTL, or whose TTL switches between
// event time and processing time. The first argument is when the state was stored, which a TTL by
// event time counts from. The second is the current time, which a TTL by processing time counts
// from, because it does not run while the job is stopped.
func (m *Migration) Since(stored, now time.Time) {
	m.since = stored.UnixMilli()
	if m.to.Life != nil && m.to.Life.By == ProcessingTime {
		m.since = now.UnixMilli()
	}
}

// Clock returns the initial clock entry for each key group if the migration introduces a
// processing-time TTL. Otherwise value is nil. The clock starts at the time that Since set. If it
// started with the operator, a migration that took longer than the TTL would expire its entries.
func (m *Migration) Clock() (table string, value []byte) {
	if m.to.Life == nil || m.to.Life.By != ProcessingTime || m.from.Life != nil && m.from.Life.By == ProcessingTime {
		return "", nil
	}
	return clockTable, expiry.Mark{Now: m.since}.Append(nil)
}

// Value returns the migrated value of an entry, and whether the entry is kept. The result is valid
// until the next call. A value that does not fit the new type of its field is an error. Entries
// must arrive in table order, as from statestore.Walk, so that the clocks come first.
func (m *Migration) Value(table string, group record.KeyGroup, key, value []byte) ([]byte, bool, error) {
	// Timers and waiting records are kept only for a TTL by event time or final_at. A mark is kept
	// only if the new TTL counts the same kind of time.
	if table == queue.Name {
		return value, m.to.Life.counts(EventTime), nil
	}
	if OfKeyGroup(table) {
		m.noteMark(table, group, value)
		return value, m.to.Life != nil && m.to.Life.table() == table, nil
	}

	if len(value) < m.before.header.useSize {
		return nil, false, tooShort(key, value)
	}
	use, keep := m.useOf(group, value)
	if !keep {
		return nil, false, nil
	}

	var err error
	if table == valuesTable {
		err = m.migrateFields(value)
	} else {
		keep, err = m.migrateSeen(verb.Entry{Table: table, Group: group, Key: key, Value: value})
	}
	if err != nil {
		return nil, false, fmt.Errorf("key %q: %w", key, err)
	}
	if m.to.Life != nil {
		use.Put(m.buf)
	}
	return m.buf, keep, nil
}

// noteMark sets m.exist from the stored mark of a key group. It ignores the entries of other
// tables.
//
// The stored threshold (mark.Since) can lag behind, so some entries above it are more than a TTL
// old. If the new TTL counts the same kind of time, those stay, because late records may still need
// them, and the operator expires them itself. Otherwise nothing would remove them on time, so the
// threshold rises to one TTL before the group's time.
func (m *Migration) noteMark(table string, group record.KeyGroup, value []byte) {
	mark, ok := expiry.ReadMark(value)
	life := m.from.Life
	if !ok || life == nil || life.table() != table {
		return
	}

	m.exist[group] = mark.Since
	if !m.to.Life.counts(life.By) {
		m.exist[group] = max(mark.Since, mark.Now-life.TTL.Milliseconds()+1)
	}
}

// useOf returns the times of last use for a migrated entry, and reports false if the entry has
// expired. The entry keeps its stored times if both TTLs count the same kind of time. Otherwise its
// TTL starts at m.since. With a new final_at (Closes), it is undated instead.
func (m *Migration) useOf(group record.KeyGroup, entry []byte) (_ expiry.Use, exists bool) {
	use := expiry.Use{Kept: m.since, Last: m.since}
	if m.to.Closes() { // only the next record of the key tells its time
		use = expiry.Use{Kept: expiry.Undated, Last: expiry.Undated}
	}
	if m.from.Life == nil {
		return use, true
	}

	stored := m.before.header.use(entry)
	if m.to.Life.counts(m.from.Life.By) {
		use = stored
	}
	return use, stored.Kept >= m.exist[group]
}

// migrateFields sets m.buf to the migrated entry of a key. The caller fills in the times for the
// TTL.
func (m *Migration) migrateFields(entry []byte) error {
	if m.invalid != nil {
		return m.invalid
	}
	acc, err := m.before.accumulator(entry)
	if err != nil {
		return err
	}

	m.buf = append(m.buf[:0], make([]byte, m.after.header.size)...)
	if m.from.Time && m.to.Time {
		m.after.header.setTimestamp(m.buf, m.before.header.timestamp(entry))
	}
	m.buf, err = m.after.Project(m.buf, m.before.Accumulators, acc, m.sources)
	return err
}

// migrateSeen sets m.buf to the new entry for a distinct value. The header of that entry has no
// time of use yet.
func (m *Migration) migrateSeen(e verb.Entry) (keep bool, err error) {
	e.Value = e.Value[m.before.header.useSize:]
	bits, keep, err := m.seen.entry(e)
	m.buf = append(m.buf[:0], make([]byte, m.after.header.useSize)...)
	m.buf = append(m.buf, bits...)
	return keep, err
}

// RestartTTL returns the migration after which each key counts as used at the given time or later.
// Expired entries stay expired. Unless l has a TTL by event time, there is nothing to migrate, and
// the result is the zero value.
//
// A restore needs it when a source loses its event time. If the stored times are of last year, and
// new records have today's Kafka timestamps, all keys would otherwise expire at once.
func (l *Layout) RestartTTL(at time.Time) verb.Migration {
	if !l.HasTTL() || !l.Life.counts(EventTime) {
		return verb.Migration{}
	}

	m := NewMigration(l, l)
	return verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) {
		if e.Table != valuesTable && !isSeenTable(e.Table) {
			m.noteMark(e.Table, e.Group, e.Value)
			return e.Value, true, nil
		}
		size := m.before.header.useSize
		if len(e.Value) < size {
			return nil, false, tooShort(e.Key, e.Value)
		}

		m.buf = append(m.buf[:0], e.Value...)
		if use := m.before.header.use(e.Value); use.Written > 0 {
			expiry.Use{Kept: use.Kept, Last: use.Written}.Put(m.buf)
		}
		for i := 0; i < size; i += timeSize {
			binary.BigEndian.PutUint64(m.buf[i:], uint64(max(readInt(m.buf[i:]), at.UnixMilli())))
		}
		_, exists := m.useOf(e.Group, e.Value)
		return m.buf, exists, nil
	}}
}

// OfKeyGroup reports whether the entries of a table belong to whole key groups and not to record
// keys.
func OfKeyGroup(table string) bool {
	return table == clockTable || table == eventTable
}

// Earlier merges the clock entries of two key groups whose keys are combined. It takes the
// minimums, so that no key expires by the other group's clock.
func Earlier(a, b []byte) []byte { return expiry.EarlierMark(a, b) }
