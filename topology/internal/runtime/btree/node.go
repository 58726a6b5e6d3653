package btree

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/weirstream/weir/internal/base/sized"
)

// Entry is a key with its value.
type Entry struct{ Key, Value []byte }

// ErrCorrupt means that a stored node cannot be decoded.
var ErrCorrupt = errors.New("a page of an ordered list in the state is corrupt")

// A node is stored as its kind (1 byte), the number of the next unused node (uvarint, 0 except in
// the root), and its entries. An entry is the length of the key (uvarint), the key, the length of the
// value (uvarint) and the value. In an inner node, the value is the number of a child (uvarint), and
// the key is a lower bound of the child's keys. The key of the first child is not used.
const (
	leafNode byte = iota
	innerNode
)

// node is a decoded node. Its entries point into the field bytes, or into the memory of the caller.
type node struct {
	// inner is false for a leaf.
	inner bool
	// next is the number of the next unused node. It is 0 except in the root.
	next    uint64
	entries []Entry
	bytes   []byte
}

// decode fills n from a copy of stored.
func (n *node) decode(stored []byte) error {
	n.bytes, n.entries = append(n.bytes[:0], stored...), n.entries[:0]
	var p page
	next, err := p.open(n.bytes)
	n.inner, n.next = p.inner, next
	for at := p.start; at < len(p.bytes); {
		key, value, end := p.entry(at)
		n.entries, at = append(n.entries, Entry{key, value}), end
	}
	if p.corrupt {
		return ErrCorrupt
	}
	return err
}

// AppendTerminated appends text so that it keeps its order and is not the beginning of another text:
// each zero byte becomes 0 1, and 0 0 follows. The result is part of stored keys.
func AppendTerminated(dst, text []byte) []byte {
	for _, b := range text {
		dst = append(dst, b)
		if b == 0 {
			dst = append(dst, 1)
		}
	}
	return append(dst, 0, 0)
}

// Unescaped reverses AppendTerminated. The caller must have removed the final 0 0 from text.
func Unescaped(text []byte) []byte { return bytes.ReplaceAll(text, []byte{0, 1}, []byte{0}) }

func appendNode(dst []byte, inner bool, next uint64, entries []Entry) []byte {
	kind := leafNode
	if inner {
		kind = innerNode
	}
	dst = binary.AppendUvarint(append(dst, kind), next)
	for _, e := range entries {
		dst = sized.Append(sized.Append(dst, e.Key), e.Value)
	}
	return dst
}

// AppendLeaf appends a leaf with the given entries, of which there is at least one.
func AppendLeaf(dst []byte, entries []Entry) []byte { return appendNode(dst, false, 0, entries) }

// Leaf returns copies of the entries of a stored node, and none for an inner node. It lets a reader
// of a whole table list the entries of all trees without following their links.
func Leaf(stored []byte) ([]Entry, error) {
	var n node
	if err := n.decode(stored); err != nil || n.inner {
		return nil, err
	}
	return n.entries, nil
}

// pageBytes is the size above which a node is split. A checkpoint stores a changed node whole.
const pageBytes = 4 << 10

// limits are the sizes of keys and values above which nodes are split. Readers accept any size.
type limits struct{ leaf, inner int }

var (
	fullPages = limits{leaf: pageBytes, inner: pageBytes}
	// In smallPages, a leaf has a few narrow rows or one wide row. Each leaf costs about 50 bytes of
	// memory for its key and its link. Splits are frequent, so the inner nodes are smaller too.
	smallPages = limits{leaf: 96, inner: 512}
)

// scattered returns the limits for a put of one entry at a time. Such puts are usually spread over
// the tree, so each makes the next checkpoint store another whole leaf. The leaves are therefore kept
// small: they have room for eight such entries, but for at least a quarter of pageBytes and at most
// pageBytes.
func scattered(key, value []byte) limits {
	return limits{leaf: min(max(8*(len(key)+len(value)), pageBytes/4), pageBytes), inner: pageBytes}
}

// split returns how many of the entries go into the first node, which is all of them if they need
// no split. Entries of up to twice the limit are divided evenly. With more, the first node is
// filled up to the limit. An inner node keeps at least two entries, so that the tree stays shallow
// with long keys.
func split(entries []Entry, inner bool, limits limits) int {
	limit := limits.leaf
	if inner {
		limit = limits.inner
	}
	total := 0
	for _, e := range entries {
		total += len(e.Key) + len(e.Value)
		if total > 2*limit {
			break
		}
	}
	least := 1
	if inner {
		least = 2
	}
	if total <= limit || len(entries) < 2*least {
		return len(entries)
	}
	size := 0
	for i, e := range entries[:len(entries)-least] {
		size += len(e.Key) + len(e.Value)
		if size > min(total/2, limit) && i >= least {
			return i
		}
	}
	return len(entries) - least
}
