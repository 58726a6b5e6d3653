package btree

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// Builder makes the nodes of trees from sorted entries, without a table. It holds one node of each
// level in memory. The leaves have the size that Tree.PutSmall gives them.
type Builder struct {
	emit func(group record.KeyGroup, key, value []byte) error
	// group and recordKey belong to the current tree. levels has its open nodes, from the leaf up.
	group     record.KeyGroup
	recordKey []byte
	levels    [][]Entry
	// next is the number of the next unused node of the current tree.
	next uint64
}

// NewBuilder returns a Builder that passes each finished node to emit, as an entry of a table.
func NewBuilder(emit func(group record.KeyGroup, key, value []byte) error) *Builder {
	return &Builder{emit: emit}
}

// Add adds e to the tree of a record key. Tree.SelectKey finds that tree later if it is given an empty
// name. The entries of a tree must come together and in ascending order. Their memory must stay valid.
func (b *Builder) Add(group record.KeyGroup, recordKey []byte, e Entry) error {
	if len(b.levels) == 0 || !bytes.Equal(recordKey, b.recordKey) {
		if err := b.Finish(); err != nil {
			return err
		}
		b.group, b.recordKey, b.next = group, recordKey, root+1
	}
	return b.add(0, e)
}

// add appends e to the open node of a level, where 0 is the level of the leaves. If e does not fit,
// it emits that node and opens a new one with e.
func (b *Builder) add(level int, e Entry) error {
	if level == len(b.levels) {
		b.levels = append(b.levels, nil)
	}
	entries := append(b.levels[level], e) //nolint:gocritic // the level gets either all entries or the last
	if split(entries, level > 0, smallPages) == len(entries) {
		b.levels[level] = entries
		return nil
	}

	err := b.close(level)
	b.levels[level] = []Entry{e}
	return err
}

// close emits the open node of a level, and links it to the level above.
func (b *Builder) close(level int) error {
	id, entries := b.next, b.levels[level]
	b.next++
	if err := b.store(id, appendNode(nil, level > 0, 0, entries)); err != nil {
		return err
	}
	return b.add(level+1, Entry{entries[0].Key, binary.AppendUvarint(nil, id)})
}

func (b *Builder) store(id uint64, node []byte) error {
	return b.emit(b.group, binary.AppendUvarint(verb.AppendKey(nil, b.recordKey, nil), id), node)
}

// Finish emits the remaining nodes.
func (b *Builder) Finish() error {
	if len(b.levels) == 0 {
		return nil
	}
	for level := 0; level < len(b.levels)-1; level++ { //nolint:intrange // closing a level can add one
		if err := b.close(level); err != nil {
			return err
		}
	}

	top := len(b.levels) - 1
	node := appendNode(nil, top > 0, b.next, b.levels[top])
	b.levels = b.levels[:0]
	return b.store(root, node)
}
