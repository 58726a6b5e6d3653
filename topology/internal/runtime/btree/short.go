package btree

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/step"
)

// shortBytes is the size up to which Short keeps a tree in one leaf. A leaf of any size is valid, and
// Put splits one that is too large.
const shortBytes = 4 * pageBytes

// Short inserts an entry into a tree that is a single leaf, with one read and one write of the
// table. It suits a list of limited length, in which a new entry displaces the last one. The caller
// calls Open with the new key, can look at the last key with Beyond, and then calls Insert.
type Short struct {
	// leaf is a copy of the stored leaf. Copying it first lets the CPU load its cache lines in
	// parallel, whereas a walk from entry to entry would wait for each cache miss in turn.
	leaf []byte
	// These are byte offsets in leaf. start is where the first entry begins, at is where the new
	// entry belongs, and last is where the last entry begins.
	start, at, last int
}

// Open reads the selected tree, and finds the place of a key that the tree does not have. It reports
// false if the tree is too large.
func (s *Short) Open(t *Tree, key []byte) (ok bool, err error) {
	var p page
	// The tree is too large if its root is an inner node, or a leaf beyond shortBytes.
	if err := t.view(&p, 0, root); err != nil || p.inner || len(p.bytes) > shortBytes {
		return false, err
	}
	s.leaf = append(s.leaf[:0], p.bytes...)
	s.start, s.at, s.last = p.start, len(s.leaf), p.start
	for at := p.start; at < len(p.bytes); {
		k, _, next := p.entry(at)
		if at < s.at && bytes.Compare(k, key) > 0 {
			s.at = at
		}
		s.last, at = at, next
	}
	return !p.corrupt, p.err()
}

// Beyond returns the greatest key if it is above the key of Open, and otherwise nil.
func (s *Short) Beyond() []byte {
	if s.at == len(s.leaf) {
		return nil
	}
	key, _, _ := sized.Cut(s.leaf[s.last:])
	return key
}

// Insert stores e, whose key must be the one that was passed to Open. If displace is true, it
// removes the entry with the greatest key, which must be above that of e: Beyond must not be nil.
// further is the number of entries of the same size for which the table should reserve memory. t
// must not have been used since Open.
func (s *Short) Insert(t *Tree, e Entry, displace bool, further int) error {
	t.buf = sized.Append(sized.Append(t.buf[:0], e.Key), e.Value)
	// The tree is empty, so e becomes the only entry of a new root.
	if len(s.leaf) == 0 {
		s.leaf = appendNode(s.leaf, false, root+1, nil)
		s.start, s.leaf = len(s.leaf), append(s.leaf, t.buf...)
		return step.Fatal(t.table.Put(t.group, t.key, s.leaf))
	}
	to := s.at
	// Insert e and drop the last entry in one splice. The rest of the leaf from s.at on is replaced
	// by e, followed by the old entries from s.at up to the last one, which is left out.
	if displace {
		t.buf, to = append(t.buf, s.leaf[s.at:s.last]...), len(s.leaf)
	}
	if further == 0 || t.splicer == nil {
		err := t.Splice(t.group, t.key, s.leaf, s.at, to, t.buf)
		s.leaf = slices.Replace(s.leaf, s.at, to, t.buf...)
		return err
	}
	s.leaf = slices.Replace(s.leaf, s.at, to, t.buf...)
	return s.storeWithSpare(t, min(further*len(t.buf)+len(t.buf)/2, pageBytes))
}

// storeWithSpare stores the leaf with spare bytes at its end, and then cuts those off. A table
// keeps the memory of a value that shrinks, so later inserts can grow the leaf without an
// allocation.
func (s *Short) storeWithSpare(t *Tree, spare int) error {
	size := len(s.leaf)
	s.leaf = slices.Grow(s.leaf, spare)
	if err := t.table.Put(t.group, t.key, s.leaf[:size+spare]); err != nil {
		return step.Fatal(err)
	}
	return step.Fatal(t.splicer.Splice(t.group, t.key, size, size+spare, nil))
}

// Each calls f for the entries in ascending order.
func (s *Short) Each(f func(key, value []byte)) {
	for rest := s.leaf[s.start:]; len(rest) > 0; {
		var key, value []byte
		key, rest, _ = sized.Cut(rest) // Open has checked the entries
		value, rest, _ = sized.Cut(rest)
		f(key, value)
	}
}
