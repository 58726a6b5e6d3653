package btree

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/step"
)

// Updater returns the new value for the key with index i, given the stored one. nil stands for no
// entry. The result must be in the caller's memory, and valid until the next call.
type Updater func(i int, stored []byte) ([]byte, error)

// Update calls f once for each of the keys, which are sorted and different, and stores the results.
// The keys of one leaf share a search and a write. f must not call t.
func (t *Tree) Update(keys [][]byte, f Updater) (err error) {
	for next := 0; next < len(keys) && err == nil; {
		next, err = t.updateLeaf(keys, next, f)
	}
	return step.Fatal(err)
}

// updateLeaf handles the keys from the index first on, and returns the index at which it has stopped.
// It stops at the end of their leaf, or after a change that may split or empty that leaf.
func (t *Tree) updateLeaf(keys [][]byte, first int, f Updater) (next int, err error) {
	var p page
	count, err := t.descendWith(&p, keys[first:])
	if err != nil {
		return 0, err
	}

	// t.buf collects the new bytes for the range from start to end of the page, so that one splice
	// stores all updates.
	_, start := p.seek(p.start, keys[first])
	end := start
	t.buf = t.buf[:0]
	for i := first; i < first+count; i++ {
		stored, from, to := p.lookUp(end, keys[i])
		value, err := f(i, stored)
		if err != nil {
			return 0, err
		}

		// others is the size of the leaf's other entries, with the updates so far. If there are
		// none, or if the new value overfills the leaf, the key needs the general Put or Delete.
		// scattered gives the size limit that Put would apply to the leaf.
		others := len(p.bytes) - p.start - (end - start) + len(t.buf) - (to - from)
		if others == 0 || value != nil && others+len(keys[i])+len(value) > scattered(keys[i], value).leaf {
			if err := t.spliceUpdates(&p, start, end); err != nil {
				return 0, err
			}
			return i + 1, t.set(keys[i], value)
		}

		t.buf, end = append(t.buf, p.bytes[end:from]...), to
		if value != nil {
			t.buf = sized.Append(sized.Append(t.buf, keys[i]), value)
		}
	}
	return first + count, t.spliceUpdates(&p, start, end)
}

// descendWith opens the leaf for the first of some sorted keys. It returns how many belong to that
// leaf.
func (t *Tree) descendWith(p *page, keys [][]byte) (count int, err error) {
	count = len(keys)
	for depth, id := 0, uint64(root); ; depth++ {
		if err := t.view(p, depth, id); err != nil || !p.inner {
			return count, err
		}
		_, link, next := p.entry(p.child(keys[0]))
		id = linkedID(link)
		if next < len(p.bytes) {
			bound, _, _ := p.entry(next)
			further, _ := slices.BinarySearchFunc(keys[1:count], bound, bytes.Compare)
			count = 1 + further
		}
		if p.corrupt {
			return 0, p.err()
		}
	}
}

// lookUp returns the value of key, or nil, and the range of its entry in the page. The search begins
// at the position at. For a missing key, the range is empty, and lies where its entry would go.
func (p *page) lookUp(at int, key []byte) (value []byte, from, to int) {
	_, from, to = p.find(at, key)
	if from < to {
		_, value, _ = p.entry(from)
	}
	return value, from, to
}

// spliceUpdates replaces the entries between two positions of p by t.buf. It writes nothing if both
// are empty.
func (t *Tree) spliceUpdates(p *page, start, end int) error {
	if start == end && len(t.buf) == 0 {
		return p.err()
	}
	return t.splice(p, start, end, t.buf)
}

func (t *Tree) set(key, value []byte) error {
	if value == nil {
		return t.Delete(key)
	}
	return t.Put(Entry{key, value})
}
