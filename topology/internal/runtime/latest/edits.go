package latest

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/verb"
)

// The functions in this file read and convert the stored rows during an edit. A row's Version begins
// with its time. If the edit changes where a source takes its time from, such as to another field,
// old and new versions cannot be compared. The stored versions are then aged: they keep their order
// among themselves, and sort before all new ones.
//
// A key's index is the B+ tree that has the versions of its rows; rows.go lists its entries.

// Table is the name of the table that New gets.
const Table = "rows"

// Unique is the value of last_row or top.latest which declares that no two rows share a key.
const Unique = "unique"

// Aged returns a version that precedes those of all new rows. It lowers the first byte by one. That
// byte is 0x7f or 0x80 in a new version, so versions keep their order through 125 such edits.
func (v Version) Aged() Version {
	v[0] = aged(v[0])
	return v
}

// Oldest returns a version that precedes all aged ones. It serves a row whose time may come from
// any earlier pipeline.
func (v Version) Oldest() Version {
	v[0] = 1
	return v
}

// aged lowers the first byte of a version. It stops at 1, so that the zero Version stays the least.
func aged(first byte) byte {
	if first <= 1 {
		return first
	}
	return first - 1
}

// inIndex reports whether a stored entry is a node of a key's index, and whether it is the root.
func inIndex(e verb.Entry) (found, root bool) {
	// After the record key come the name of the tree and the number of the node. The index has the
	// one-byte name indexTree, and the root has the number 0. The tree of rows has no name.
	_, node, _ := verb.SplitKey(e.Key)
	found = e.Table == Table && len(node) > 1 && node[0] == indexTree
	return found, found && node[1] == 0
}

// Age ages the versions in one stored entry, and keeps the entry. It serves as a
// verb.Migration.Value.
func Age(e verb.Entry) (value []byte, keep bool, err error) {
	if e.Table == savedTable {
		return AgePlace(e.Value), true, nil
	}
	if found, _ := inIndex(e); !found {
		return e.Value, true, nil
	}

	value, err = btree.Patch(e.Value, func(key, value []byte) {
		switch {
		// An entry that orders the rows has the inverted version in its key.
		case len(key) > 1 && key[0] == orderEntry:
			key[1] = ^aged(^key[1])
		// The value of a versionEntry or a finalEntry begins with a version. The only other entry,
		// 'w', has just a time, which is shorter.
		case len(value) >= versionBytes:
			value[0] = aged(value[0])
		}
	})
	return value, true, err
}

// AgePlace applies Version.Aged to the stored position of a row, as PlacesIn returns it.
func AgePlace(stored []byte) []byte {
	p := readPlace(stored)
	p.version = p.version.Aged()
	return p.append(nil)
}

// Final is the latest final row of a key.
type Final struct {
	Key, Stored []byte
	Version     Version
	// Alone is true if the key is known to have no row that can change.
	Alone bool
}

// FinalIn returns the final row in a stored entry, if it has one. The entry must come from
// WalkMerged, which merges a key's index into one root node.
func FinalIn(e verb.Entry) (f Final, found bool, err error) {
	found, root := inIndex(e)
	if !found {
		return f, false, nil
	}

	entries, err := btree.Leaf(e.Value)
	find := func(kind byte) int {
		return slices.IndexFunc(entries, func(e btree.Entry) bool { return len(e.Key) > 0 && e.Key[0] == kind })
	}
	i := find(finalEntry)
	if i < 0 {
		return f, false, err
	}

	n := copy(f.Version[:], entries[i].Value)
	f.Stored = entries[i].Value[n:]
	f.Key, _, _ = verb.SplitKey(e.Key)
	// Only a root from WalkMerged is the whole index. Each row that can change has a version entry.
	f.Alone = root && find(versionEntry) < 0
	return f, true, nil
}

// Entry returns the state of a key that has only the row f. The caller sets the key group.
func (f *Final) Entry() verb.Entry {
	final := btree.Entry{Key: []byte{finalEntry}, Value: slices.Concat(f.Version[:], f.Stored)}
	key, value := btree.Single(verb.AppendKey(nil, f.Key, []byte{indexTree}), final)
	return verb.Entry{Table: Table, Key: key, Value: value}
}
