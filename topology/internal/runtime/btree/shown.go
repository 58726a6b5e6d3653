package btree

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/topology/verb"
)

// The leaves of a tree split at places that depend on the order of the inserts. The output of weir
// state should depend only on the content. This file therefore collects the entries of each tree,
// and cuts them into leaves again.

const (
	// shownBytes is the size at which a shown leaf ends. No stored leaf of several entries is larger.
	shownBytes = shortBytes
	// sortedBytes limits the memory for the entries that are sorted together. A larger tree is shown in
	// several parts, each of which is sorted only in itself.
	sortedBytes = 16 << 20
)

// Shown returns the function that lists the entries which "weir state" shows for a table of trees
// and logs (type Log); see ShowLeaves.
func Shown(table string) func(verb.Scan, func(verb.Entry) error) error {
	return func(stored verb.Scan, visit func(verb.Entry) error) error {
		return ShowLeaves(func(add func(verb.Entry) error) error { return stored(table, add) }, visit)
	}
}

// ShowLeaves visits the entries of each tree in ascending order, as leaves that do not depend on
// where the stored ones were split. Each such leaf has the key of the tree's root.
//
// The function nodes passes all entries of a state table to add. Their keys must consist of a record
// key and a suffix (verb.CompositeKeys). A value that is no node is visited unchanged, so that the
// code that renders it reports the damage.
func ShowLeaves(nodes func(add func(verb.Entry) error) error, visit func(verb.Entry) error) error {
	m := leafMerger{visit: visit}
	if err := nodes(m.add); err != nil {
		return err
	}
	return m.flush()
}

// leafMerger collects the entries of one tree at a time.
type leafMerger struct {
	visit func(verb.Entry) error
	// tree has the prefix of the current tree as its key.
	tree    verb.Entry
	entries []Entry
	// size is the stored size in bytes of the nodes that have been collected.
	size int
}

// add collects the entries of a stored node. It first flushes those collected so far if the node
// belongs to another tree, or if they have reached sortedBytes. An entry that is not a node, by its
// value or for lack of a node number in its key, goes straight to visit.
func (m *leafMerger) add(e verb.Entry) error {
	entries, err := Leaf(e.Value)
	_, suffix, _ := verb.SplitKey(e.Key)
	if err != nil || len(suffix) == 0 {
		return m.visit(e)
	}

	prefix := m.prefixOf(e.Key, len(suffix))
	if !bytes.Equal(prefix, m.tree.Key) || m.size >= sortedBytes {
		if err := m.flush(); err != nil {
			return err
		}
		m.tree = verb.Entry{Table: e.Table, Group: e.Group, Key: bytes.Clone(prefix)}
	}
	m.entries = append(m.entries, entries...)
	m.size += len(e.Value)
	return nil
}

// prefixOf returns the key of a node without the node's number. That number is a uvarint within the
// last suffixSize bytes, after the name of the tree.
//
// A name can end in bytes that look like the start of a uvarint, so reading backwards is only the
// last resort. The root, whose number is the single byte 0, comes first in a scan and tells the
// true prefix. The following nodes are matched against that prefix.
func (m *leafMerger) prefixOf(key []byte, suffixSize int) []byte {
	end := len(key) - 1
	if key[end] == root {
		return key[:end]
	}
	if number, found := bytes.CutPrefix(key, m.tree.Key); found {
		if _, n := binary.Uvarint(number); n == len(number) {
			return m.tree.Key
		}
	}

	const continues = 0x80
	for end > len(key)-suffixSize && key[end-1] >= continues {
		end--
	}
	return key[:end]
}

// flush sorts the collected entries, and visits them as leaves of about shownBytes. Each leaf has
// the key of the tree's root.
func (m *leafMerger) flush() error {
	rest := m.entries
	m.entries, m.size = nil, 0
	slices.SortStableFunc(rest, func(a, b Entry) int { return bytes.Compare(a.Key, b.Key) })

	leaf := m.tree
	leaf.Key = append(slices.Clip(leaf.Key), root)
	for len(rest) > 0 {
		n := 0
		for size := 0; n < len(rest) && size < shownBytes; n++ {
			size += len(rest[n].Key) + len(rest[n].Value)
		}
		leaf.Value, rest = AppendLeaf(nil, rest[:n]), rest[n:]
		if err := m.visit(leaf); err != nil {
			return err
		}
	}
	return nil
}
