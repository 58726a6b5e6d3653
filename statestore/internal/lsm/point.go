package lsm

import (
	"bytes"
	"context"
	"sort"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/statestore/multiget"
)

// manyTables is the number of overlapping SSTables from which package multiget finds a single key
// faster than Pebble. Pebble opens an iterator on each SSTable, but it also caches data blocks.
const manyTables = 4

// pointReader looks up single keys. It belongs to the owner goroutine, except for version.
type pointReader struct {
	// version rises after each ingestion, excise and compaction.
	version atomic.Uint64
	// levels lists the SSTables as they were at the version listed, or later.
	levels [][]pebble.SSTableInfo
	listed uint64

	// The remaining fields are scratch memory.
	candidates tableList
	keys       [1]multiget.Key
	entry      []byte
}

// versioned raises a version before a change of the database returns. Memory evicts a flushed entry
// only after that, so no lookup of the entry uses an older list of SSTables.
type versioned struct {
	ingesting
	version *atomic.Uint64
}

func (v versioned) Ingest(ctx context.Context, paths []string) error {
	defer v.version.Add(1)
	return v.ingesting.Ingest(ctx, paths)
}

func (v versioned) Excise(ctx context.Context, span pebble.KeyRange) error {
	defer v.version.Add(1)
	return v.ingesting.Excise(ctx, span)
}

// tableList is a fixed list of SSTables by level.
type tableList [][]pebble.SSTableInfo

// SSTables implements multiget.Database.
func (l *tableList) SSTables(...pebble.SSTablesOption) ([][]pebble.SSTableInfo, error) {
	return *l, nil
}

// get returns the database entry of key, or nil for an absent key. The entry is valid until the next
// call. If ok is false, the caller asks Pebble, which also reports any lasting error.
func (p *pointReader) get(db multiget.Database, reader *multiget.Reader, key []byte) (entry []byte, ok bool) {
	if p.refresh(db) != nil || p.selectTables(key) < manyTables {
		return nil, false
	}

	p.keys[0] = multiget.Key{Bytes: key}
	err := reader.Get(&p.candidates, p.keys[:], func(_ multiget.Key, value []byte) error {
		p.entry = append(p.entry[:0], value...)
		entry = p.entry
		return nil
	})
	return entry, err == nil
}

// refresh lists the SSTables again if they have changed.
func (p *pointReader) refresh(db multiget.Database) error {
	version := p.version.Load()
	if p.levels != nil && p.listed == version {
		return nil
	}

	levels, err := db.SSTables()
	if err != nil {
		return err
	}
	p.levels, p.listed = levels, version
	return nil
}

// selectTables sets the candidates for key and returns their number. They are all SSTables of level
// 0, and from each other level the last one that begins at or below key.
func (p *pointReader) selectTables(key []byte) int {
	p.candidates = append(p.candidates[:0], p.levels[0])
	for _, tables := range p.levels[1:] {
		end := sort.Search(len(tables), func(i int) bool { return bytes.Compare(tables[i].Smallest.UserKey, key) > 0 })
		if end > 0 {
			p.candidates = append(p.candidates, tables[end-1:end])
		}
	}
	return len(p.levels[0]) + len(p.candidates) - 1
}
