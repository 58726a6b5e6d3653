// Package btree keeps ordered maps in a state table, which has no order and no scan of its own.
//
// Each map is a B+ tree whose nodes are entries of the table. A small map is a single entry, and a
// large one may exceed the memory. Nodes are removed when they become empty and are never merged.
//
// A node is handled in two forms: the type node has its decoded entries, and the type page reads
// its stored bytes directly. node.go has the stored format. A link is the value of an entry in an
// inner node, and holds the number of a child. To splice is to replace a range of bytes within a
// stored value. Bytes "in the memory of the table" are valid only until the next call of the table.
package btree

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Tree gives access to the trees of one table, one at a time. It belongs to one goroutine. All its
// errors are marked by step.Fatal.
type Tree struct {
	table verb.Table
	// splicer is nil if the table cannot change a part of a value.
	splicer tables.Splicer
	group   record.KeyGroup
	// key is the table key of the node that was last accessed: the prefix of the selected tree,
	// followed by the number of the node. prefix is the length of that prefix in bytes.
	key    []byte
	prefix int
	// path holds the decoded node of each level, from the root down.
	path []*node
	// next is the number of the next unused node.
	next uint64
	// merged, buf and bound are scratch memory for entries, encoded bytes and a key.
	merged     []Entry
	buf, bound []byte
	// roots collects the table keys of the nodes to prefetch, and descents the nodes that
	// WarmLeaves visits; see prefetch.go.
	roots    tables.Keys
	descents []descent
	// limits are those of the current call of putDecoded.
	limits limits
}

// root is the number of the root node of every tree.
const root = 0

// New returns the access to the trees in table.
func New(table verb.Table) *Tree {
	return &Tree{table: table, splicer: tables.Optional[tables.Splicer](table)}
}

// Table returns the table of the trees.
func (t *Tree) Table() verb.Table { return t.table }

// Select chooses the tree that the following calls use. Its nodes are stored under prefix and a
// uvarint, so no prefix may be the beginning of another one.
func (t *Tree) Select(group record.KeyGroup, prefix []byte) *Tree {
	t.group, t.key, t.prefix = group, append(t.key[:0], prefix...), len(prefix)
	return t
}

// SelectKey chooses a tree that belongs to a record key for the following calls. The table must
// have verb.CompositeKeys.
func (t *Tree) SelectKey(group record.KeyGroup, recordKey, name []byte) *Tree {
	t.group, t.key = group, verb.AppendKey(t.key[:0], recordKey, name)
	t.prefix = len(t.key)
	return t
}

func (t *Tree) keyOf(id uint64) []byte {
	t.key = binary.AppendUvarint(t.key[:t.prefix], id)
	return t.key
}

// maxDepth bounds a descent, so that corrupt links cannot form a loop.
const maxDepth = 64

// read returns a stored node in the memory of the table, or nil for the root of an empty tree. Any
// other node is read because something refers to it, so its absence is ErrCorrupt.
func (t *Tree) read(depth int, id uint64) ([]byte, error) {
	stored, found, err := t.table.Get(t.group, t.keyOf(id))
	switch {
	case err != nil || !found && depth == 0:
		return nil, err
	case len(stored) == 0 || depth == maxDepth:
		return nil, ErrCorrupt
	}
	return stored, nil
}

// level returns the memory for the node at a depth.
func (t *Tree) level(depth int) *node {
	for depth >= len(t.path) {
		t.path = append(t.path, new(node))
	}
	return t.path[depth]
}

// load decodes a node. The root of an empty tree is a leaf without entries.
func (t *Tree) load(depth int, id uint64) (*node, error) {
	n := t.level(depth)
	stored, err := t.read(depth, id)
	if stored == nil {
		n.inner, n.next, n.entries = false, root+1, n.entries[:0]
	} else {
		err = n.decode(stored)
	}
	if depth == 0 {
		t.next = n.next
	}
	return n, step.Fatal(err)
}

// store writes the node id with the given entries, or deletes the node if there are none.
func (t *Tree) store(id uint64, inner bool, entries []Entry) error {
	if len(entries) == 0 {
		return step.Fatal(t.table.Delete(t.group, t.keyOf(id)))
	}
	var next uint64
	if id == root {
		next = t.next
	}
	t.buf = appendNode(t.buf[:0], inner, next, entries)
	return step.Fatal(t.table.Put(t.group, t.keyOf(id), t.buf))
}

// child returns the index of the child that may hold key.
func (n *node) child(key []byte) int {
	return sort.Search(len(n.entries)-1, func(i int) bool { return bytes.Compare(n.entries[i+1].Key, key) > 0 })
}

func (n *node) childID(i int) uint64 { return linkedID(n.entries[i].Value) }

func linkedID(link []byte) uint64 {
	// A corrupt link gives 0, the root. The descent then loops, and fails at maxDepth.
	id, _ := binary.Uvarint(link)
	return id
}

// lowerBound returns the index of the first entry whose key is not below key.
func lowerBound(entries []Entry, key []byte) int {
	return sort.Search(len(entries), func(i int) bool { return bytes.Compare(entries[i].Key, key) >= 0 })
}

// Get returns the value of key. It is valid until the next call.
func (t *Tree) Get(key []byte) (value []byte, found bool, err error) {
	var p page
	if _, err := t.descend(&p, key, nil); err != nil {
		return nil, false, err
	}
	_, from, to := p.find(p.start, key)
	if from == to || p.corrupt {
		return nil, false, p.err()
	}
	t.detach(&p, 0, from, to)
	_, value, _ = p.entry(0)
	return value, true, nil
}

// detach reduces p to a copy of the entries between two positions, which outlasts calls of the table.
func (t *Tree) detach(p *page, depth, from, to int) {
	n := t.level(depth)
	n.bytes = append(n.bytes[:0], p.bytes[from:to]...)
	p.bytes, p.start = n.bytes, 0
}

// Scan calls f for the entries whose keys are >= from, in ascending order, for as long as f returns
// true. f must not call t. The last entry that f receives stays valid until the next call of t, and
// the others only during their call of f.
func (t *Tree) Scan(from []byte, f func(Entry) (more bool, err error)) error {
	_, err := t.scan(0, root, from, f)
	return err
}

// scan does the work of Scan for the subtree of the node id. more is false once f has stopped the
// scan. Each node is copied first, because reading a child invalidates the memory of the table.
func (t *Tree) scan(depth int, id uint64, from []byte, f func(Entry) (bool, error)) (more bool, err error) {
	var p page
	if err := t.view(&p, depth, id); err != nil {
		return false, err
	}
	var at int
	if p.inner {
		at = p.child(from)
	} else {
		_, at = p.seek(p.start, from)
	}
	t.detach(&p, depth, at, len(p.bytes))
	for at = 0; at < len(p.bytes); {
		key, value, next := p.entry(at)
		at = next
		switch {
		case p.corrupt:
			err = p.err()
		case p.inner:
			more, err = t.scan(depth+1, linkedID(value), from, f)
		default:
			more, err = f(Entry{key, value})
		}
		if err != nil || !more {
			return false, err
		}
	}
	return true, p.err()
}

// Put stores copies of the entries, which are sorted by key and have no key twice. An entry replaces
// a stored one with the same key. The entries must not refer to memory that t has returned.
func (t *Tree) Put(entries ...Entry) error {
	if len(entries) == 0 {
		return nil
	}
	if len(entries) > 1 {
		return t.putDecoded(entries, fullPages)
	}

	var at Place
	if err := t.Locate(&at, entries[0].Key); err != nil {
		return err
	}
	return t.PutAt(&at, entries[0].Value)
}

// putDecoded stores the entries by decoding the nodes that they belong to. It splits the changed
// nodes that exceed their limit.
func (t *Tree) putDecoded(entries []Entry, limits limits) error {
	t.limits = limits
	all, inner, changed, err := t.insert(0, root, entries)
	// While the entries of the root do not fit into one node, move them into new nodes, and let the
	// root link to those. Each pass makes the tree one level deeper.
	for err == nil && changed && split(all, inner, t.limits) < len(all) {
		all, err = t.spread(t.take(), inner, all)
		inner = true
	}
	if err != nil || !changed {
		return err
	}
	return t.store(root, inner, all)
}

// take allocates the number for a new node.
func (t *Tree) take() uint64 {
	t.next++
	return t.next - 1
}

// insert adds sorted entries to the subtree of the node id. It stores the changed nodes below that
// node, and returns the entries that the node itself has afterwards. The caller stores those if
// changed is true. A leaf always changes, and an inner node does if a child has split. The root
// also changes if a node was added anywhere, because it holds the next unused number.
func (t *Tree) insert(depth int, id uint64, added []Entry) (entries []Entry, inner, changed bool, err error) {
	n, err := t.load(depth, id)
	if err != nil {
		return nil, false, false, err
	}
	if !n.inner {
		return t.merge(n.entries, added), false, true, nil
	}
	before, children := t.next, len(n.entries)
	for len(added) > 0 {
		i, count := n.child(added[0].Key), len(added)
		if i+1 < len(n.entries) {
			count = lowerBound(added, n.entries[i+1].Key)
		}
		below, belowInner, belowChanged, err := t.insert(depth+1, n.childID(i), added[:count])
		if err == nil && belowChanged {
			if below, err = t.spread(n.childID(i), belowInner, below); err == nil {
				n.entries = slices.Insert(n.entries, i+1, below[1:]...)
			}
		}
		if err != nil {
			return nil, false, false, err
		}
		added = added[count:]
	}
	return n.entries, true, len(n.entries) > children || id == root && t.next != before, nil
}

// merge combines two sorted lists in t.merged. An added entry replaces a stored one with its key.
func (t *Tree) merge(stored, added []Entry) []Entry {
	t.merged = t.merged[:0]
	for _, e := range added {
		at := lowerBound(stored, e.Key)
		t.merged = append(append(t.merged, stored[:at]...), e)
		stored = stored[at:]
		if len(stored) > 0 && bytes.Equal(stored[0].Key, e.Key) {
			stored = stored[1:]
		}
	}
	t.merged = append(t.merged, stored...)
	return t.merged
}

// spread stores entries in the node id and in as many new ones as they need. It returns a link to each.
func (t *Tree) spread(id uint64, inner bool, entries []Entry) (links []Entry, err error) {
	for ; ; id = t.take() {
		n := split(entries, inner, t.limits)
		if err := t.store(id, inner, entries[:n]); err != nil {
			return nil, err
		}
		links = append(links, Entry{bytes.Clone(entries[0].Key), binary.AppendUvarint(nil, id)})
		entries = entries[n:]
		if len(entries) == 0 {
			return links, nil
		}
	}
}

// Delete removes key. Removing an absent key is not an error.
func (t *Tree) Delete(key []byte) error {
	t.bound = append(append(t.bound[:0], key...), 0)
	return t.DeleteRange(key, t.bound)
}

// DeleteRange removes the keys in [from, to). A nil to has no upper bound. The bounds must not
// refer to memory that t has returned.
func (t *Tree) DeleteRange(from, to []byte) error {
	if done, err := t.removeInPlace(from, to); done || err != nil {
		return err
	}
	_, err := t.remove(0, root, from, to)
	return err
}

// remove deletes the keys in [from, to) from the subtree of the node id, and stores the nodes that
// change. It reports whether the node has become empty, in which case the caller must drop its
// link.
func (t *Tree) remove(depth int, id uint64, from, to []byte) (empty bool, err error) {
	n, err := t.load(depth, id)
	if err != nil {
		return false, err
	}
	before := len(n.entries)
	if n.inner {
		err = t.removeBelow(depth, n, from, to)
	} else {
		first, end := lowerBound(n.entries, from), len(n.entries)
		if to != nil {
			end = max(first, lowerBound(n.entries, to))
		}
		n.entries = slices.Delete(n.entries, first, end)
	}
	if err != nil || len(n.entries) == before {
		return false, err
	}
	return len(n.entries) == 0, t.store(id, n.inner, n.entries)
}

// removeBelow removes a range of keys from the children of the inner node n, and drops the children
// that become empty. A nil upper bound means that the range has no end.
func (t *Tree) removeBelow(depth int, n *node, from, to []byte) error {
	first := n.child(from)
	kept, i := first, first
	// Visit the children whose lower bound is less than to. The child that may hold from is visited
	// without that test. It may be child 0, whose key is unused and is no valid lower bound; see
	// node.go.
	for ; i < len(n.entries) && (i == first || to == nil || bytes.Compare(n.entries[i].Key, to) < 0); i++ {
		empty, err := t.remove(depth+1, n.childID(i), from, to)
		if err != nil {
			return err
		}
		if !empty {
			n.entries[kept] = n.entries[i]
			kept++
		}
	}
	n.entries = slices.Delete(n.entries, kept, i)
	return nil
}

// TakeFirst removes the first leaf and returns its entries, which are valid until the next call. It
// returns none for an empty tree.
func (t *Tree) TakeFirst() ([]Entry, error) {
	ids := make([]uint64, 0, 8)
	for id := uint64(root); ; {
		n, err := t.load(len(ids), id)
		if err != nil || len(n.entries) == 0 {
			return nil, err
		}
		ids = append(ids, id)
		if !n.inner {
			break
		}
		id = n.childID(0)
	}
	depth := len(ids) - 1
	leaf := t.path[depth]
	err := t.store(ids[depth], false, nil)
	// Remove the link from the parent, and go on upwards while that leaves a node empty.
	for empty := true; err == nil && empty && depth > 0; {
		depth--
		rest := t.path[depth].entries[1:]
		empty, err = len(rest) == 0, t.store(ids[depth], true, rest)
	}
	return leaf.entries, err
}
