package aggregate

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

const (
	valuesTable = "values"
	seenTable   = "distinct"
)

// Migration turns state of one layout into that of another. One goroutine uses it.
type Migration struct {
	from, to *Layout
	// since is when entries that had no lifetime count as last used.
	since int64
	moves []move
	// before and after are the value at work.
	before, after value
	stamped       []byte
	// keep maps each table of count_distinct that continues to its new names.
	keep map[string][]string
	// seen replaces keep for stored state in form 2.
	seen seenMigration
	// exist is since when entries of a key group were used that still exist, where there was a lifetime.
	exist map[record.KeyGroup]int64
}

// move is a field that goes on.
type move struct {
	name string
	// from and to are its columns.
	from, to int
	// check says that each value has to be of type want.
	check bool
	want  row.Type
}

// NewMigration lets the fields go on that fit. The others begin anew, and what is not in the new layout is left behind.
func NewMigration(from, to *Layout) *Migration {
	m := &Migration{from: from, to: to, keep: map[string][]string{}, exist: map[record.KeyGroup]int64{}}
	m.before.shape, m.after.shape = from.shape(), to.shape()
	for at, i := range to.shared().Match(from.shared()) {
		f := to.Fields[at]
		if i < 0 || from.Fields[i].Fits(f) == Never {
			continue
		}
		want, _ := row.ParseType(f.Type)
		m.moves = append(m.moves, move{name: f.Name, from: i, to: at, check: from.Fields[i].Fits(f) == Checked, want: want})
		if m.after.functions[at].isDistinct() && from.Form == secondForm {
			m.seen.add(from, to, i, at)
		} else if m.after.functions[at].isDistinct() {
			stored := seenTable + "." + from.Fields[i].Name
			m.keep[stored] = append(m.keep[stored], seenTable+"."+f.Name)
		}
	}
	return m
}

// Since says when entries count as last used that have a lifetime from now on, or one by another
// kind of time: by event time when the state was stored, and by processing time now, for that stood
// still since.
func (m *Migration) Since(stored, now time.Time) {
	m.since = stored.UnixMilli()
	if m.to.Life != nil && m.to.Life.By == ProcessingTime {
		m.since = now.UnixMilli()
	}
}

// Clock is an entry for each key group where entries have a lifetime by processing time from now
// on: that goes on from Since. If it began only when the operator does, it would be over for all
// that took longer to be taken over. value is nil where there is none.
func (m *Migration) Clock() (table string, value []byte) {
	if m.to.Life == nil || m.to.Life.By != ProcessingTime || m.from.Life != nil && m.from.Life.By == ProcessingTime {
		return "", nil
	}
	value = binary.BigEndian.AppendUint64(nil, uint64(m.since)) //nolint:gosec // and read as an int64
	return clockTable, append(value, make([]byte, stampSize)...)
}

// Value returns what becomes of an entry, and whether it goes on at all. The result is valid until
// the next call. A value that the new type of its field cannot hold is an error. The entries come
// in the order of their tables, as statestore.Walk has them, so the time of the key groups comes
// first.
func (m *Migration) Value(table string, group record.KeyGroup, key, value []byte) ([]byte, bool, error) {
	if table == timers.Name {
		return value, m.to.Final, nil
	}
	if OfKeyGroup(table) {
		if m.from.Life != nil && m.from.Life.table() == table && len(value) == 2*stampSize {
			m.exist[group] = stampOf(value[stampSize:])
			if m.to.Life == nil || m.to.Life.By != m.from.Life.By { // else records that come late may still ask for more
				m.exist[group] = max(m.exist[group], stampOf(value)-m.from.Life.TTL.Milliseconds()+1)
			}
		}
		return value, m.to.Life != nil && m.to.Life.table() == table, nil
	}

	used := m.since
	if m.to.Closes() { // only the next record of the key tells its time
		used = undated
	}
	if m.from.Life != nil {
		if len(value) < stampSize {
			return nil, false, fmt.Errorf("the state of key %q has %d bytes, too few for a timestamp", key, len(value))
		}
		if stampOf(value) < m.exist[group] { // the store lets go of it when it comes by
			return nil, false, nil
		}
		if m.to.Life != nil && m.to.Life.By == m.from.Life.By { // else it is by another clock
			used = stampOf(value)
		}
		value = value[stampSize:]
	}
	value, keep, err := m.inner(table, key, value)
	if err != nil || !keep || m.to.Life == nil {
		return value, keep, err
	}
	m.stamped = binary.BigEndian.AppendUint64(m.stamped[:0], uint64(used)) //nolint:gosec // and read as an int64
	m.stamped = append(m.stamped, value...)
	return m.stamped, true, nil
}

// inner is Value without the time of the last use.
func (m *Migration) inner(table string, key, value []byte) ([]byte, bool, error) {
	if table == sharedTable {
		return m.seen.entry(value)
	}
	if table != valuesTable {
		return value, m.keep[table] != nil, nil
	}
	before, after := &m.before, &m.after
	if err := before.load(value); err != nil {
		return nil, false, fmt.Errorf("key %q: %w", key, err)
	}
	after.fixed = append(after.fixed[:0], make([]byte, after.size)...)
	after.texts = append(after.texts[:0], make([][]byte, len(after.functions))...)
	if m.from.Time && m.to.Time {
		copy(after.fixed, before.fixed[:timestampSize])
	}
	for _, v := range m.moves {
		if v.check && v.want == row.Decimal {
			if err := after.convertToDecimal(v.to, before, v.from); err != nil {
				return nil, false, fmt.Errorf("%s of key %q: %w", v.name, key, err)
			}
			continue
		}
		if v.check {
			if err := before.checkType(v.from, v.want); err != nil {
				return nil, false, fmt.Errorf("%s of key %q: %w", v.name, key, err)
			}
		}
		copy(after.accumulator(after.fixed, v.to), before.accumulator(before.fixed, v.from))
		after.texts[v.to] = before.texts[v.from]
	}
	return after.pack(), true, nil
}

// checkType returns an error unless the result of a column converts to want.
func (v *value) checkType(column int, want row.Type) error {
	result, err := v.output(column)
	if err == nil {
		_, err = result.As(want)
	}
	return err
}

// OfKeyGroup says that the entries of a table belong to a key group as such, and to no record.
func OfKeyGroup(table string) bool {
	return table == clockTable || table == eventTable
}

// Earlier merges the times of two key groups whose keys come together: none of them is over by the time of the others.
func Earlier(a, b []byte) []byte {
	if len(a) != 2*stampSize || len(b) != 2*stampSize {
		return b
	}
	least := make([]byte, 0, len(a))
	for _, at := range []int{0, stampSize} {
		//nolint:gosec // and read as an int64
		least = binary.BigEndian.AppendUint64(least, uint64(min(stampOf(a[at:]), stampOf(b[at:]))))
	}
	return least
}

// RecordKey returns the key of the records that an entry of a table belongs to, which decides on its key group.
func RecordKey(table string, key []byte) ([]byte, error) {
	if table != sharedTable && !strings.HasPrefix(table, seenTable+".") {
		return key, nil
	}
	recordKey, _, ok := verb.SplitKey(key)
	if !ok {
		return nil, fmt.Errorf("table %s has the key %q, which does not contain a record key", table, key)
	}
	return recordKey, nil
}
