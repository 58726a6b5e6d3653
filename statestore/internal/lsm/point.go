package lsm

import (
	"bytes"
	"sort"

	"github.com/weirstream/weir/statestore/multiget"
)

// This file speeds up the lookup of a single key while many SSTables are not yet compacted.

// manyTables is the number of overlapping SSTables from which package multiget finds a single key
// faster than Pebble. With fewer, Pebble wins because it caches data blocks. With more, it loses
// because it opens an iterator on each SSTable.
const manyTables = 4

// pointReader is the scratch memory for looking up single keys. It belongs to the owner goroutine.
type pointReader struct {
	// candidates are the SSTables that may have the key; see selectTables.
	candidates tableList
	keys       [1]multiget.Key
	entry      []byte
}

// get returns the database entry of key, or nil for an absent key. The entry is valid until the
// next call. ok is false after an error, and if the key has fewer than manyTables candidates. The
// caller then asks Pebble, which also reports any lasting error.
func (p *pointReader) get(d *DB, key []byte) (entry []byte, ok bool) {
	levels, err := d.listing.of(d.db)
	if err != nil || p.selectTables(levels, key) < manyTables {
		return nil, false
	}

	p.keys[0] = multiget.Key{Bytes: key}
	err = d.many.Get(&p.candidates, p.keys[:], func(_ multiget.Key, value []byte) error {
		p.entry = append(p.entry[:0], value...)
		entry = p.entry
		return nil
	})
	return entry, err == nil
}

// selectTables sets the candidates for key and returns their number. They are all SSTables of level
// 0, and from each other level the last one that begins at or below key.
func (p *pointReader) selectTables(levels tableList, key []byte) int {
	p.candidates = append(p.candidates[:0], levels[0])
	for _, tables := range levels[1:] {
		end := sort.Search(len(tables), func(i int) bool { return bytes.Compare(tables[i].Smallest.UserKey, key) > 0 })
		if end > 0 {
			p.candidates = append(p.candidates, tables[end-1:end])
		}
	}
	return len(levels[0]) + len(p.candidates) - 1
}
