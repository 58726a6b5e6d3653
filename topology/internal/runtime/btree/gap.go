package btree

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/step"
)

// Gap is the place of a new entry in a tree. It is for a caller that makes keys unique with a
// counter after a common prefix. FindGap returns the lowest key with that prefix, the caller
// chooses a lower one, and Fill stores the entry without a second search. A Gap is valid until its
// tree changes. Other trees may be used meanwhile.
type Gap struct {
	// leaf and parent are numbers of nodes, and depth is the level of the leaf.
	leaf, parent uint64
	depth        int
	// at is a position in the leaf.
	at int
	// last is true for the last leaf of the tree.
	last bool
	// known is false if the keys with the prefix of FindGap may lie in several leaves. The leaf of the
	// new entry then depends on the rest of its key, so Fill must search again.
	known bool
}

// FindGap sets g to the place in front of the keys that begin with prefix. It returns the first of
// those keys, or nil. That key is valid until the next call of t or of its table.
func (t *Tree) FindGap(g *Gap, prefix []byte) (first []byte, err error) {
	var p page
	if err := t.descendToGap(&p, g, prefix); err != nil {
		return nil, err
	}

	_, g.at = p.seek(p.start, prefix)
	switch {
	// The new entry goes in front of a key of this leaf, so later leaves do not matter.
	case g.at < len(p.bytes):
		g.known = true
		first, _, _ = p.entry(g.at)
	// The leaf has no key from prefix on, but a later leaf may have one with that prefix.
	case !g.known:
		err = t.Scan(prefix, func(e Entry) (bool, error) {
			first = e.Key
			return false, nil
		})
	}
	if err != nil {
		return nil, err
	}

	if !bytes.HasPrefix(first, prefix) {
		first = nil
	}
	return first, p.err()
}

// descendToGap opens the leaf that may hold prefix, and sets all fields of g but the position.
//
// At each level, bound is the lower bound of the next child. If it begins with prefix, the keys
// with that prefix may lie on both sides of it.
func (t *Tree) descendToGap(p *page, g *Gap, prefix []byte) error {
	*g = Gap{leaf: root, last: true, known: true}
	for ; ; g.depth++ {
		if err := t.view(p, g.depth, g.leaf); err != nil || !p.inner {
			return err
		}

		_, link, next := p.entry(p.child(prefix))
		g.parent, g.leaf = g.leaf, linkedID(link)
		if next < len(p.bytes) {
			bound, _, _ := p.entry(next)
			g.last = false
			g.known = g.known && !bytes.HasPrefix(bound, prefix)
		}
		if p.corrupt {
			return p.err()
		}
	}
}

// Fill stores an entry that belongs into g: its key begins with the prefix of FindGap, and is below
// all stored keys that do. If the caller has used another tree since FindGap, it must first return
// to the tree of g with Select or SelectKey.
func (t *Tree) Fill(g *Gap, e Entry) error {
	if !g.known {
		return t.Put(e)
	}

	var p page
	if err := t.view(&p, g.depth, g.leaf); err != nil {
		return err
	}
	// The tree is empty.
	if p.bytes == nil {
		t.next = root + 1
		return t.store(root, false, []Entry{e})
	}

	t.buf = sized.Append(sized.Append(t.buf[:0], e.Key), e.Value)
	if len(p.bytes)+len(t.buf) <= pageBytes {
		return t.splice(&p, g.at, g.at, t.buf)
	}
	// The leaf is full. If it is the last one, the keys probably ascend, which is the case that
	// startLeaf is for. startLeaf also needs a parent for the new leaf, and a key of at least
	// headBytes.
	if g.last && g.depth > 0 && len(e.Key) >= headBytes {
		if done, err := t.startLeaf(&p, g, e.Key, t.buf); done || err != nil {
			return err
		}
	}
	return t.putDecoded([]Entry{e}, fullPages)
}

// startLeaf stores an encoded entry in a new leaf after p, the last one. With ascending keys, an
// even split would copy each entry again and leave every leaf half empty.
//
// The head of a key is its first headBytes, which are usually a time. Keys with the same head
// arrive in any order, so the new leaf takes all keys from the head of key on. startLeaf reports
// false and changes nothing if those are at least half of p, or if the parent is full.
func (t *Tree) startLeaf(p *page, g *Gap, key, entry []byte) (done bool, err error) {
	// The new leaf begins at the head of key, followed by zeros. cut is the position of the first
	// entry that moves there. The new entry must move too, so cut must not be after g.at.
	t.bound = append(t.bound[:0], key...)
	clear(t.bound[headBytes:])
	_, cut := p.seek(p.start, t.bound)
	if cut <= max(p.start, len(p.bytes)/2) || cut > g.at || p.corrupt {
		return false, p.err()
	}

	leaf := t.level(g.depth)
	leaf.bytes = append(AppendLeaf(leaf.bytes[:0], nil), p.bytes[cut:g.at]...)
	leaf.bytes = append(append(leaf.bytes, entry...), p.bytes[g.at:]...)

	if err := t.view(p, g.depth-1, g.parent); err != nil || len(p.bytes)+len(key) > pageBytes {
		return false, err
	}
	id, err := t.linkLeaf(g, t.bound)
	if err != nil {
		return false, err
	}

	// p was used for the parent. Open the old leaf again, to remove the entries that have moved.
	if err := t.view(p, g.depth, g.leaf); err != nil {
		return false, err
	}
	if cut < len(p.bytes) {
		if err := t.splice(p, cut, len(p.bytes), nil); err != nil {
			return false, err
		}
	}

	leaf.bytes = slices.Grow(leaf.bytes, pageBytes)
	return true, t.storeGrowing(id, leaf.bytes, len(entry))
}

// linkLeaf takes the next unused number from the root, and adds it as the last child of g's parent.
func (t *Tree) linkLeaf(g *Gap, bound []byte) (id uint64, err error) {
	var p page
	stored, err := t.read(0, root)
	if err == nil {
		id, err = p.open(stored)
	}
	if err != nil {
		return 0, step.Fatal(err)
	}

	// The next unused number lies between the root's kind, which is one byte, and its first entry.
	t.buf = binary.AppendUvarint(t.buf[:0], id+1)
	if err := t.splice(&p, 1, p.start, t.buf); err != nil {
		return 0, err
	}

	if err := t.view(&p, g.depth-1, g.parent); err != nil {
		return 0, err
	}
	var link [binary.MaxVarintLen64]byte
	t.buf = sized.Append(sized.Append(t.buf[:0], bound), binary.AppendUvarint(link[:0], id))
	return id, t.splice(&p, len(p.bytes), len(p.bytes), t.buf)
}

// storeGrowing stores a leaf that is expected to grow. The capacity of leaf must be at least
// pageBytes. If the page has room for another entry of entryBytes, it stores a value of the full
// page size, and then cuts that to the length of the leaf. The table keeps the memory of a value
// that shrinks, so later entries can be spliced in without a new allocation.
func (t *Tree) storeGrowing(id uint64, leaf []byte, entryBytes int) error {
	key := t.keyOf(id)
	if t.splicer == nil || len(leaf)+entryBytes > pageBytes {
		return step.Fatal(t.table.Put(t.group, key, leaf))
	}

	if err := t.table.Put(t.group, key, leaf[:pageBytes]); err != nil {
		return step.Fatal(err)
	}
	return step.Fatal(t.splicer.Splice(t.group, key, len(leaf), pageBytes, nil))
}
