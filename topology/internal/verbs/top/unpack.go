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
// another form, and this file makes two. One is a stored table: the state with one entry for each
// result row, which package stage keeps for the steps that read the top's results. The other is the
// trees and cells of a top that is not packed (stream.go).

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

// UnpackKept returns an Unpacker for state with plan version 0. In that version, the packed lists
// of a top can also serve as the stored table of the step that reads it. The Unpacker makes that
// table, or the trees of the top if keys is empty.
//
// For lists of one row (SameKeys), the readers in that version got nested objects with sorted
// members. The codec then sorts them too, so that a retracted row equals the one that they got.
func (s *State) UnpackKept(keys RowKeys, groups int) *Unpacker {
	codec := packed.NewCodec(s.Input.Writer().Schema(), keys == SameKeys)
	return &Unpacker{unpack: codec.AppendJSON, keys: keys, groups: groups}
}

// Tables returns the names of two state tables: the one with the packed lists, and the one to which
// the unpacked entries belong.
func (*Unpacker) Tables() (lists, rows string) { return listsTable, rowsTable }

// ListOf returns the key of the packed list that must be unpacked to look up key. For a stored
// table, key is that of a result row. For trees, it is the list's own key.
func (u *Unpacker) ListOf(key []byte) []byte {
	if u.keys == "" {
		return key
	}
	return u.keys.listOf(key)
}

// Entries returns all unpacked entries, given the stored ones of the top. If u makes trees, each
// list becomes a cell and a tree, and entries that are not lists pass unchanged. If u makes a stored
// table, only the rows of the lists are returned.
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

// withCell replaces a list by its cell, and returns any other entry as it is. It gets only lists of
// plan version 0, whose first byte is the number of rows. The cell has no cutoff, because a packed
// list stores none. So the next row is compared with the last one of the tree. A cell says "no
// cutoff" by having the same number for its current rows and for the rows that were ever added
// (addedAt).
func withCell(e verb.Entry) verb.Entry {
	if e.Table == listsTable && len(e.Value) > 0 {
		count := uint64(e.Value[0])
		e.Value = make([]byte, cellSize)
		binary.BigEndian.PutUint64(e.Value, count)
		binary.BigEndian.PutUint64(e.Value[addedAt:], count)
	}
	return e
}

// Rows unpacks one list. It calls visit once with the list's tree, or, if u makes a stored table,
// once for each row.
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

// asTree returns the only node of a tree with unpacked rows. Each key ends with a sequence number,
// as in lists.enter, so that rows with equal ranks and origins stay apart.
func asTree(list verb.Entry, rows []candidate) verb.Entry {
	var entries []btree.Entry
	for i, c := range rows {
		key := binary.BigEndian.AppendUint64(btree.AppendTerminated(slices.Clone(c.rank), c.origin), uint64(i))
		entries = append(entries, btree.Entry{Key: key, Value: c.row})
	}
	key, leaf := btree.SingleLeaf(list.Key, new(window.Pane).AppendName(nil), entries)
	return verb.Entry{Table: rowsTable, Group: list.Group, Key: key, Value: leaf}
}
