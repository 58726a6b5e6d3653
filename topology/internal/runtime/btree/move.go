package btree

import (
	"bytes"

	"github.com/weirstream/weir/record"
)

// Move empties the tree called from into the tree called to, one leaf at a time. Both belong to
// recordKey. An entry whose key the target has already is dropped. Move returns the number of the
// other entries. It changes which tree t has selected, so call SelectKey before using t again.
func (t *Tree) Move(group record.KeyGroup, recordKey, from, to []byte) (added int, err error) {
	return t.MoveFunc(group, recordKey, from, to, func(Entry) error { return nil })
}

// MoveFunc empties the tree called from into the tree called to, as Move does. It calls dropped for
// each entry whose key the target has already. dropped must not call t or its table.
func (t *Tree) MoveFunc(
	group record.KeyGroup, recordKey, from, to []byte, dropped func(Entry) error,
) (added int, err error) {
	for {
		leaf, err := t.SelectKey(group, recordKey, from).TakeFirst()
		if err != nil || len(leaf) == 0 {
			return added, err
		}
		absent, err := t.SelectKey(group, recordKey, to).absentOf(leaf, dropped)
		if err != nil {
			return 0, err
		}
		if err := t.Put(absent...); err != nil {
			return 0, err
		}
		added += len(absent)
	}
}

// absentOf returns copies of the sorted entries whose keys the tree lacks, and calls present for the
// others. The keys of one leaf share a search.
//
// entries may be a result of TakeFirst, which the next decoding of a node would overwrite. That is
// safe, because absentOf reads only pages, and decodes no node.
func (t *Tree) absentOf(entries []Entry, present func(Entry) error) (absent []Entry, err error) {
	keys := make([][]byte, len(entries))
	for i, e := range entries {
		keys[i] = e.Key
	}

	var p page
	// p is the leaf for the entries before the index end. The search in it continues at the
	// position at.
	var at, end int
	for i := 0; i < len(entries) && err == nil; i++ {
		if i == end {
			count, err := t.descendWith(&p, keys[i:])
			if err != nil {
				return nil, err
			}
			at, end = p.start, i+count
		}

		var stored []byte
		stored, _, at = p.lookUp(at, keys[i])
		switch {
		case p.corrupt:
			err = p.err()
		case stored == nil:
			absent = append(absent, Entry{bytes.Clone(keys[i]), bytes.Clone(entries[i].Value)})
		default:
			err = present(entries[i])
		}
	}
	return absent, err
}
