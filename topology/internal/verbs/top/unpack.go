package top

import (
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/verb"
)

// A packed list holds all rows of a key in one entry. A restore sometimes needs those rows in
// another form: as the stored table of a reader, or as the trees of a top that is not packed. This
// file makes both from the packed lists.

// Unpacker turns packed lists into the stored rows of a table, as package stage keeps them, or into
// trees. It belongs to one goroutine.
type Unpacker struct {
	unpack func(dst, packed []byte) ([]byte, error)
	// keys tells how the key of a row follows from that of its list. It is empty if the Unpacker
	// makes trees.
	keys RowKeys
	// groups is the number of key groups.
	groups int
}

// UnpackRows returns the Unpacker that makes the stored table of the results of s.
func (s *State) UnpackRows(groups int) *Unpacker {
	u := &Unpacker{unpack: codecOf(s.Input).Unpack, keys: SameKeys, groups: groups}
	if s.Several {
		u.keys = PartsAndPosition
	}
	return u
}

// UnpackKept returns an Unpacker for state of release d4beb77. There, the packed lists of a top
// could also serve as the stored table of the step that reads it. The Unpacker makes that table, or
// the trees of the top if keys is empty.
func (s *State) UnpackKept(keys RowKeys, groups int) *Unpacker {
	codec := packed.NewCodec(s.Input.Writer().Schema(), keys == SameKeys)
	return &Unpacker{unpack: codec.AppendJSON, keys: keys, groups: groups}
}

// Tables returns the table with the lists, and the table that Rows makes of it.
func (*Unpacker) Tables() (lists, rows string) { return listsTable, rowsTable }

// ListOf returns the key of the list from which the entries of a record key are made.
func (u *Unpacker) ListOf(key []byte) []byte {
	if u.keys == "" {
		return key
	}
	return u.keys.listOf(key)
}

// Entries returns all unpacked entries, given the stored ones of the top. For trees, each list also
// gives its cell, and the other entries pass unchanged. For a table, only its rows are returned.
func (u *Unpacker) Entries(stored keyed.Entries) keyed.Entries {
	return func(visit func(verb.Entry) error) error {
		return stored(func(e verb.Entry) (err error) {
			if u.keys == "" {
				err = visit(withCell(e))
			}
			if err != nil || e.Table != listsTable {
				return err
			}
			return u.Rows(e, visit)
		})
	}
}

// withCell replaces a list by its cell, and returns any other entry as it is. The cell has no cutoff,
// so the next row is compared with the last one of the tree.
func withCell(e verb.Entry) verb.Entry {
	if e.Table == listsTable && len(e.Value) > 0 {
		count := uint64(e.Value[0])
		e.Value = make([]byte, cellSize)
		binary.BigEndian.PutUint64(e.Value, count)
		binary.BigEndian.PutUint64(e.Value[addedAt:], count)
	}
	return e
}

// Rows visits the entries with the rows of one list.
func (u *Unpacker) Rows(list verb.Entry, visit func(verb.Entry) error) error {
	l, err := readPackedList(list.Value)
	for i := 0; i < len(l.rows) && err == nil; i++ {
		l.rows[i].row, err = u.unpack(nil, l.rows[i].row)
	}
	if err != nil {
		return err
	}
	if u.keys == "" {
		return visit(asTree(list, l.rows))
	}

	for i, c := range l.rows {
		key, err := u.keys.of(list.Key, l.slots.at(i))
		if err != nil {
			return err
		}
		if err := visit(stage.CopiedRow(record.GroupOf(key, u.groups), key, c.row)); err != nil {
			return err
		}
	}
	return nil
}

// asTree returns the only node of a tree with unpacked rows.
func asTree(list verb.Entry, rows []candidate) verb.Entry {
	var entries []btree.Entry
	for i, c := range rows {
		key := binary.BigEndian.AppendUint64(btree.AppendTerminated(slices.Clone(c.rank), c.origin), uint64(i))
		entries = append(entries, btree.Entry{Key: key, Value: c.row})
	}
	key, leaf := btree.SingleLeaf(list.Key, new(window.Pane).AppendName(nil), entries)
	return verb.Entry{Table: rowsTable, Group: list.Group, Key: key, Value: leaf}
}
