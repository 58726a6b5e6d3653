package btree

import (
	"bytes"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// Most changes affect one leaf, and neither split it nor empty it. The functions in this file make
// such a change in the stored bytes. They leave every other change to the functions that decode
// nodes, which would store the same bytes.

// view opens a node in the memory of the table. The root of an empty tree is a leaf without bytes.
func (t *Tree) view(p *page, depth int, id uint64) error {
	stored, err := t.read(depth, id)
	*p = (page{})
	if stored != nil {
		_, err = p.open(stored)
	}
	return step.Fatal(err)
}

// descend opens the leaf that may hold key, and sets t.key to the table key of that leaf. It
// reports whether no other leaf has keys from key up to but not including to. A nil to has no upper
// bound.
func (t *Tree) descend(p *page, key, to []byte) (alone bool, err error) {
	alone = true
	for depth, id := 0, uint64(root); ; depth++ {
		if err := t.view(p, depth, id); err != nil || !p.inner {
			return alone, err
		}
		_, link, next := p.entry(p.child(key))
		id = linkedID(link)
		if next < len(p.bytes) {
			bound, _, _ := p.entry(next)
			// The next child begins at bound, so it has keys of the range unless bound is at or
			// beyond to.
			alone = alone && to != nil && bytes.Compare(bound, to) >= 0
		}
		if p.corrupt {
			return false, p.err()
		}
	}
}

// Place is where a tree has a key, or would have it. A caller that reads a key and then changes it
// uses a Place to search the tree only once. It is valid until the next call of the tree or of its
// table.
type Place struct {
	// Value is nil if the tree lacks the key.
	Value []byte
	key   []byte
	leaf  page
	// from and to are the positions in leaf between which the entry lies. They are equal if the
	// tree lacks the key.
	from, to int
}

// Locate sets at to the place of key.
func (t *Tree) Locate(at *Place, key []byte) error {
	if _, err := t.descend(&at.leaf, key, nil); err != nil {
		return err
	}
	at.key = key
	at.Value, at.from, at.to = at.leaf.lookUp(at.leaf.start, key)
	return at.leaf.err()
}

// PutAt stores a value under the key of a place that was looked up before. It assumes that changes
// are spread over the tree, and limits the size of the leaf accordingly; see scattered.
func (t *Tree) PutAt(at *Place, value []byte) error {
	return t.putAt(at, value, scattered(at.key, value))
}

// PutNext stores sorted entries in a tree whose keys mostly ascend. Unlike Put, it lets leaves grow
// to their full size even for single entries. Consecutive entries go into the same leaf, so a
// checkpoint has few changed leaves to store anyway. The rules of Put apply to the entries.
func (t *Tree) PutNext(entries ...Entry) error {
	if len(entries) != 1 {
		return t.Put(entries...)
	}

	e := entries[0]
	var at Place
	if err := t.Locate(&at, e.Key); err != nil {
		return err
	}
	return t.putAt(&at, e.Value, fullPages)
}

// PutSmall stores an entry in a tree whose entries are changed one by one far more often than they
// are scanned. It keeps the leaves small, so that a checkpoint stores few other entries with e. A
// larger leaf is split at its first change.
func (t *Tree) PutSmall(e Entry) error {
	var at Place
	if err := t.Locate(&at, e.Key); err != nil {
		return err
	}
	return t.putAt(&at, e.Value, smallPages)
}

// putAt stores value in the bytes of the leaf, unless the tree is empty or the leaf must split.
// free is the room in bytes for the other keys and values. Their encoded length is a cheap upper
// bound of their size, so the exact size (payload) is only computed if that length exceeds free.
func (t *Tree) putAt(at *Place, value []byte, limits limits) error {
	p, free := &at.leaf, max(limits.leaf-len(at.key)-len(value), 0)
	splits := len(p.bytes)-(at.to-at.from) > free && p.payload(p.start, at.from)+p.payload(at.to, len(p.bytes)) > free
	if splits || p.bytes == nil {
		return t.putDecoded([]Entry{{at.key, value}}, limits)
	}
	t.buf = sized.Append(sized.Append(t.buf[:0], at.key), value)
	return t.splice(p, at.from, at.to, t.buf)
}

// DeleteAt removes the key of a place that was looked up before.
func (t *Tree) DeleteAt(at *Place) error {
	// An absent key takes the general path. So does the only entry of a leaf, because the empty
	// leaf must be removed from its parent.
	if at.Value == nil || at.from == at.leaf.start && at.to == len(at.leaf.bytes) {
		return t.Delete(at.key)
	}
	return t.splice(&at.leaf, at.from, at.to, nil)
}

// removeInPlace removes the keys in [from, to). It reports false instead if an inner node may have
// to change.
func (t *Tree) removeInPlace(from, to []byte) (done bool, err error) {
	var p page
	if alone, err := t.descend(&p, from, to); err != nil || !alone {
		return false, err
	}
	_, first := p.seek(p.start, from)
	end := len(p.bytes)
	if to != nil {
		_, end = p.seek(first, to)
	}
	switch {
	// No key lies in the range.
	case first == end || p.corrupt:
		return true, p.err()
	// The leaf keeps some entries.
	case first > p.start || end < len(p.bytes):
		return true, t.splice(&p, first, end, nil)
	// The leaf becomes empty, but it is the root, so no parent links to it. Storing a node without
	// entries deletes it.
	case linkedID(t.key[t.prefix:]) == root:
		return true, t.store(root, false, nil)
	}
	return false, nil
}

// splice replaces the entries between two positions of the leaf that descend has opened.
func (t *Tree) splice(p *page, from, to int, entries []byte) error {
	if p.corrupt {
		return p.err()
	}
	return t.Splice(t.group, t.key, p.bytes, from, to, entries)
}

// Splice replaces the bytes [from, to) of value, which is what the table has for key. The entry need
// not be a node.
func (t *Tree) Splice(group record.KeyGroup, key, value []byte, from, to int, insert []byte) error {
	if t.splicer != nil {
		return step.Fatal(t.splicer.Splice(group, key, from, to, insert))
	}
	// The table cannot splice, so the whole value is rebuilt. The decoded root serves as scratch memory.
	n := t.level(0)
	n.bytes = append(append(append(n.bytes[:0], value[:from]...), insert...), value[to:]...)
	return step.Fatal(t.table.Put(group, key, n.bytes))
}
