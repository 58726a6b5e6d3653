package retract

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// percentile_cont must find the value at some rank among all values of a group. Counting from the
// start of the tree after each change would be slow for a large group. One change moves that rank
// by about one value, so this file remembers where the last search has ended, and continues from
// there.

// A group keeps a bookmark if it has at least minBookmarked values. A bookmark takes about
// bookmarkBytes, plus the key of its group. All bookmarks of a field are dropped once they exceed
// bookmarksBytes.
const minBookmarked, bookmarkBytes, bookmarksBytes = 32, 128, 4 << 20

// bookmark is the place in the tree of percentile_cont where the last search has found its result.
// A change moves that result by about one value. The zero value is the start of the tree.
type bookmark struct {
	key []byte
	// below is the number of values with a lesser key.
	below int64
}

// bookmarks caches the bookmark of each large group for one field. It is not part of the state.
type bookmarks struct {
	byGroup map[string]*bookmark
	bytes   int
	// passing is the bookmark of every small group. It returns to the start of the tree for each
	// search.
	passing bookmark
}

// count notes a change in the number of values that have a key.
func (all *bookmarks) count(group, key []byte, weight int64) {
	if b := all.byGroup[string(group)]; b != nil && bytes.Compare(key, b.key) < 0 {
		b.below += weight
	}
}

// of returns the bookmark for a group with the given number of values.
func (all *bookmarks) of(group []byte, values int64) *bookmark {
	if values < minBookmarked {
		all.passing = bookmark{key: all.passing.key[:0]}
		return &all.passing
	}

	if all.byGroup == nil || all.bytes > bookmarksBytes {
		all.byGroup, all.bytes = map[string]*bookmark{}, 0
	}
	if all.byGroup[string(group)] == nil {
		all.byGroup[string(group)] = new(bookmark)
		all.bytes += bookmarkBytes + len(group)
	}
	return all.byGroup[string(group)]
}

// rewind moves b back until at most the given number of values are below it.
func (b *bookmark) rewind(tree *btree.Tree, below int64) error {
	for b.below > below {
		e, found, err := tree.Before(b.key)
		if err != nil {
			return err
		}
		rows, n := binary.Varint(e.Value)
		if !found || n <= 0 {
			return errCorrupt
		}

		b.key = append(b.key[:0], e.Key...)
		b.below -= rows
	}
	return nil
}

// interpolate returns the result of percentile_cont for count values. It moves the bookmark back
// until no needed value is below it, and scans from there. The bookmark ends at the entry with the
// first needed value.
func (f *counted) interpolate(c *keyed.Call, count int64) (row.Value, error) {
	if count <= 0 {
		return row.Value{}, nil
	}

	// search.Unneeded is the number of least values on which the result does not depend.
	search := accumulate.NewInterpolation(f.percent, count)
	tree, mark := f.tree.SelectKey(c.Group, c.Key, f.name), f.bookmarks.of(c.Key, count)
	if err := mark.rewind(tree, search.Unneeded()); err != nil {
		return row.Value{}, err
	}

	below := mark.below
	search.Skip(below)
	f.key = append(f.key[:0], mark.key...) // a copy, because the scan overwrites mark.key
	err := tree.Scan(f.key, func(e btree.Entry) (more bool, err error) {
		rows, n := binary.Varint(e.Value)
		if n <= 0 {
			return false, errCorrupt
		}
		if below <= search.Unneeded() {
			*mark = bookmark{key: append(mark.key[:0], e.Key...), below: below}
		}
		below += rows

		v, err := readValue(e.Value[n:])
		return search.Next(v.Float(), rows), err
	})
	return search.Result, err
}
