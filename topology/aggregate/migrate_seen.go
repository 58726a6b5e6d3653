package aggregate

import (
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// An edit can move the values that a distinct field has seen; seen.go describes the two ways to
// store them. If two such fields gain a TTL, their shared table is split into one for each field.
// If they lose it, their tables become one. Each stored value has bits, one for each field of its
// table, which tell the fields that have seen it. When tables become one, the entries for the same
// value come from different tables at different times. The type union collects them and combines
// their bits, and finish emits the result.
//
// A field continues if it exists both before and after the edit.

// seenMigration migrates the entries of distinct values.
type seenMigration struct {
	moves []seenMove
	// union is nil unless the tables of the fields become one.
	union *union
	// bits has the new bits of the value that the method entry has last migrated, and tables has
	// the tables that get that value. key is scratch memory for a key in the union: the key group
	// (4 bytes, big endian), and then the key of the entry.
	bits, key []byte
	tables    []string
}

// seenMove has the stored and the new place of the values of one distinct field that continues.
type seenMove struct{ from, to seenPlace }

// add registers a field that continues. It creates the union once fields from different tables move
// to the shared one.
func (m *seenMigration) add(from, to seenPlace) {
	m.moves = append(m.moves, seenMove{from, to})
	m.bits = make([]byte, to.size)
	if to.table == sharedTable && from.table != m.moves[0].from.table {
		m.union = newUnion("", unionBytes)
	}
}

// entry migrates one stored value, from whose entry the caller has cut the times for the TTL. It
// returns the new bits. keep is false if no field that continues has seen the value. keep is also
// false if there is a union, because finish then emits the value later.
func (m *seenMigration) entry(e verb.Entry) (bits []byte, keep bool, err error) {
	clear(m.bits)
	m.tables = m.tables[:0]
	for _, move := range m.moves {
		if move.from.table != e.Table {
			continue
		}
		if err := move.from.check(e.Value); err != nil {
			return nil, false, err
		}
		if move.from.isSet(e.Value) {
			move.to.set(m.bits)
			m.tables = append(m.tables, move.to.table)
		}
	}

	m.tables = slices.Compact(m.tables)
	if m.union == nil || len(m.tables) == 0 {
		return m.bits, len(m.tables) > 0, nil
	}
	m.key = binary.BigEndian.AppendUint32(m.key[:0], uint32(e.Group))
	m.key = append(m.key, e.Key...)
	return nil, false, m.union.add(unionEntry{m.key, m.bits})
}

// targets implements verb.Migration.Targets. It returns the tables that receive the distinct value
// that entry has last migrated, or nil for any other entry, which stays in its table.
func (m *seenMigration) targets(table string) []string {
	if !isSeenTable(table) {
		return nil
	}
	return m.tables
}

// finish implements verb.Migration.Finish for a migration with a union.
func (m *seenMigration) finish(emit func(verb.Entry) error) error {
	return m.union.drain(func(e unionEntry) error {
		group := record.KeyGroup(binary.BigEndian.Uint32(e.Key))
		return emit(verb.Entry{Table: sharedTable, Group: group, Key: e.Key[4:], Value: e.Bits})
	})
}
