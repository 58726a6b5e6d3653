package window

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/verb"
)

// A hopping window keeps the panes of a key together in one entry, its pack; see pack.go. A pane
// can also be stored outside the pack: in cellsTable while it still gets records, and afterwards in
// the key's B+ tree in sealedTable. The operator looks for such panes only if the header of the pack
// says that there are some. State with plan version 0 has no packs, so all its panes would be
// missed. Package panes converts such state at a restore, and uses this file to make the packs.
//
// Windows are numbered. Pane.First and Pane.Last are the first and the last window of a pane.

// Outside describes panes of one key of a hopping window that are not in the pack of that key.
type Outside struct {
	Group record.KeyGroup
	// Key is the state key under which the pack is stored.
	Key []byte
	// CellsUntil is the greatest Pane.First of the panes that still get records, and TreeUntil is the
	// greatest Pane.Last of all panes. They go into the header of the pack, and tell the operator up to
	// which window it must look for panes outside. TreeUntil covers the panes that still get records
	// too, because they move into the tree when they are sealed.
	CellsUntil, TreeUntil int64
}

// OutsideOf describes the panes in an entry that is no pack. It returns nil for a table without panes.
func OutsideOf(e verb.Entry) (*Outside, error) {
	if e.Table != cellsTable && e.Table != sealedTable {
		return nil, nil
	}
	key, _, ok := verb.SplitKey(e.Key)
	if !ok {
		return nil, errCorrupt
	}

	o := &Outside{Group: e.Group, Key: verb.AppendKey(nil, key, nil), CellsUntil: noWindow, TreeUntil: noWindow}
	var p Pane
	if e.Table == cellsTable {
		if !p.readName(e.Key) {
			return nil, errCorrupt
		}
		o.CellsUntil, o.TreeUntil = p.First, p.Last
		return o, nil
	}

	sealed, err := btree.Leaf(e.Value)
	if err != nil || len(sealed) == 0 {
		return nil, err
	}
	// The panes of a leaf are sorted by Last, so the final one has the greatest.
	if !p.readSealedKey(sealed[len(sealed)-1].Key) {
		return nil, errCorrupt
	}
	o.TreeUntil = p.Last
	return o, nil
}

// HasOpen reports whether one of the panes still gets records.
func (o *Outside) HasOpen() bool { return o.CellsUntil != noWindow }

// Include adds further panes of the key.
func (o *Outside) Include(other *Outside) {
	o.CellsUntil = max(o.CellsUntil, other.CellsUntil)
	o.TreeUntil = max(o.TreeUntil, other.TreeUntil)
}

// Pack returns the pack of a key that has only these panes. It is a header without panes. Packs
// share sealedTable with the trees.
func (o *Outside) Pack() verb.Entry {
	k := make(pack, packHeader)
	k.setHeader(o.CellsUntil, o.TreeUntil)
	k.setSealedUntil(noWindow)
	return verb.Entry{Table: sealedTable, Group: o.Group, Key: o.Key, Value: k}
}
