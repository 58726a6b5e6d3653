package window

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/verb"
)

// A hopping window stores the panes of a key together in one entry of sealedTable, its pack; see
// pack.go. Programs read the output of "weir state", so that output must not depend on the packing.
// The functions in this file therefore show each pane where it would be without packs. An open
// pane, which still gets records, appears as an entry of cellsTable. A sealed pane appears in the
// key's B+ tree in sealedTable.

// shownCells visits the entries that "weir state" shows for cellsTable. It merges the open panes of
// the packs into the table.
func shownCells(stored verb.Scan, visit func(verb.Entry) error) error {
	var failed error
	next, stop := iter.Pull(func(yield func(verb.Entry) bool) {
		failed = stored(cellsTable, func(e verb.Entry) error {
			if !yield(e) {
				return errStopped
			}
			return nil
		})
	})
	defer stop()
	cell, more := next()
	// Both tables are scanned in the order of their keys. visitCellsBefore visits the stored cells
	// that precede limit, or all remaining ones for nil.
	visitCellsBefore := func(limit *verb.Entry) error {
		for ; more && (limit == nil || compareEntries(cell, *limit) < 0); cell, more = next() {
			if err := visit(cell); err != nil {
				return err
			}
		}
		return failed
	}
	err := stored(sealedTable, func(e verb.Entry) (err error) {
		if !isPack(e.Key) {
			return nil
		}
		// The error of a corrupt pack is ignored here, because the output for sealedTable reports
		// it.
		open, _, _ := unpack(e)
		for i := 0; i < len(open) && err == nil; i++ {
			if err = visitCellsBefore(&open[i]); err == nil {
				err = visit(open[i])
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return visitCellsBefore(nil)
}

var errStopped = errors.New("the scan was stopped")

func compareEntries(a, b verb.Entry) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), bytes.Compare(a.Key, b.Key))
}

// shownSealed visits the entries that "weir state" shows for sealedTable, in which a pack precedes
// the tree of its key. The sealed panes of the pack join that tree.
func shownSealed(stored verb.Scan, visit func(verb.Entry) error) error {
	return btree.ShowLeaves(func(add func(verb.Entry) error) error {
		return stored(sealedTable, func(e verb.Entry) error { return addAsNode(e, add) })
	}, visit)
}

// addAsNode passes on an entry of sealedTable. The sealed panes of a pack become a leaf with the
// key of the tree's root, which is the key of the pack followed by the node number 0.
func addAsNode(e verb.Entry, add func(verb.Entry) error) error {
	if !isPack(e.Key) {
		return add(e)
	}
	_, panes, err := unpack(e)
	switch {
	case err != nil:
		return add(e) // the corrupt pack goes on unchanged, and rendering it reports the error
	case len(panes) == 0:
		return nil
	}
	e.Key, e.Value = append(slices.Clone(e.Key), 0), btree.AppendLeaf(nil, panes)
	return add(e)
}

// unpack returns copies of the panes of a pack: the open ones as sorted entries of cellsTable, and the
// sealed ones as entries of a tree.
func unpack(e verb.Entry) (open []verb.Entry, sealed []btree.Entry, err error) {
	k := pack(bytes.Clone(e.Value))
	err = k.each(func(p *Pane, cell []byte) error {
		if p.First <= k.sealedUntil() {
			sealed = append(sealed, btree.Entry{Key: appendSealedKey(nil, p), Value: cell})
		} else {
			key := p.AppendName(slices.Clone(e.Key))
			open = append(open, verb.Entry{Table: cellsTable, Group: e.Group, Key: key, Value: cell})
		}
		return nil
	})
	slices.SortFunc(open, compareEntries)
	return open, sealed, err
}
