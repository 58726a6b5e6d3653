package query

import (
	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sidecar/internal/views/sortkey"
)

// Many clients may follow one view, each with a filter such as customer=ann. The hashes in this
// file let package serve find the changes for each of them without testing every change against
// every filter.

// Equality returns the columns, at most maxHashed, on which f has an equality condition such as
// customer=ann. A row can match f only if f.Hash(row) is among hashes. columns is empty if f has no
// such condition.
func (f *Filter) Equality() (columns []string, hashes []uint64) {
	hashes = []uint64{0}
	for i, c := range f.conditions {
		if !c.equality || len(columns) == maxHashed {
			continue
		}

		var extended []uint64
		for _, hash := range hashes {
			for _, r := range c.ranges {
				extended = append(extended, extendHash(hash, r.From))
			}
		}
		columns, hashes = append(columns, f.names[i]), extended
	}
	return columns, hashes
}

// maxHashed limits the columns of Equality. In a column without a type, a text such as 17 can mean
// a string or a number. Each meaning needs its own hash, so the number of hashes can multiply with
// each column.
const maxHashed = 4

// Hash returns the hash of a row's values in the columns of Equality. It returns 0 if row is nil,
// which stands for a row that does not exist.
func (f *Filter) Hash(row []byte) (hash uint64) {
	if row == nil {
		return 0
	}

	_ = lazyjson.Fields(row, f.names, f.values) // rows come from a viewdef.Decoder, so they are valid JSON
	columns := 0
	for i, c := range f.conditions {
		if c.equality && columns < maxHashed {
			f.key = sortkey.Append(f.key[:0], c.kind, f.values[i])
			hash = extendHash(hash, f.key)
			columns++
		}
	}
	return hash
}

func extendHash(hash uint64, value []byte) uint64 { return 31*hash + xxhash.Sum64(value) }
