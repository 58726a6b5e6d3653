package latest

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/verb"
)

// The index of a key is a B+ tree with the versions of its rows; see rows.go. Each node of the tree
// is an entry of the state. The restore after an edit reads those entries one by one, but FinalIn
// and PlacesIn need the index of a key in one piece. So this file merges its leaves.

// maxMergedEntries limits the entries that WalkMerged holds in memory. It passes a larger index on
// in several parts. That is safe, because only a key with at most one changing row needs its index
// in one piece. Its row may lack the entry 'o' (see rows.go), and only the whole index shows that a
// final row is the only row.
const maxMergedEntries = 4096

// WalkMerged passes the entries of a stored step to visit, with the index of each key as one root
// leaf. Even a key with one row can have several leaves, if its final row is wide or if it once had
// many rows. walk must visit the keys of each table and key group in ascending order.
func WalkMerged(walk func(string, func(verb.Entry) error) error, step string, visit func(verb.Entry) error) error {
	m := indexMerger{visit: visit}
	if err := walk(step, m.add); err != nil {
		return err
	}
	return m.flush()
}

// indexMerger collects one index at a time. The other nodes of an index directly follow its root.
type indexMerger struct {
	visit func(verb.Entry) error
	// leaf is the result without its value. Its key is nil while no index is being collected.
	leaf    verb.Entry
	entries []btree.Entry
}

// add takes the next stored entry. It collects the nodes of an index, and passes any other entry
// straight to visit.
func (m *indexMerger) add(e verb.Entry) error {
	found, root := inIndex(e)
	if !found || root {
		if err := m.flush(); err != nil {
			return err
		}
	}
	if root {
		m.leaf = verb.Entry{Table: e.Table, Group: e.Group, Key: bytes.Clone(e.Key)}
	}
	if m.leaf.Key == nil {
		return m.visit(e)
	}

	entries, err := btree.Leaf(e.Value)
	if err != nil {
		return err
	}
	m.entries = append(m.entries, entries...)
	if len(m.entries) <= maxMergedEntries {
		return nil
	}

	// The index is too large, and is passed on in parts. This part must not have the key of the root,
	// because FinalIn and PlacesIn take a root for the whole index.
	m.leaf.Key = e.Key
	return m.flush()
}

// flush passes the collected entries to visit as one sorted leaf.
func (m *indexMerger) flush() error {
	leaf, entries := m.leaf, m.entries
	m.leaf, m.entries = verb.Entry{}, nil
	if len(entries) == 0 {
		return nil
	}

	slices.SortFunc(entries, func(a, b btree.Entry) int { return bytes.Compare(a.Key, b.Key) })
	leaf.Value = btree.AppendLeaf(nil, entries)
	return m.visit(leaf)
}
